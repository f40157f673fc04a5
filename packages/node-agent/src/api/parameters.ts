/** Parameters that several groups of routes share. */
import { Schema } from "effect"
import { OpenApi } from "effect/http-api"

/** What `/openapi.json` says about a route. */
export const describe = (summary: string) => OpenApi.annotations({ summary })

/** With several engines an id has the engine's name and that of a stream and its consumer. */
export const GroupId = Schema.String.check(Schema.isMaxLength(512))

/** An optional whole number, 1 to `maximum`. */
export const countUpTo = (maximum: number) =>
  Schema.optionalKey(Schema.NumberFromString.check(Schema.isInt(), Schema.isBetween({ minimum: 1, maximum })))

/** How many decisions at most, newest last; 1 to 1000, default 100. */
export const limit = countUpTo(1000)

const assumptionText = Schema.String.check(Schema.isMaxLength(256))
/** What to assume, such as `n3 down`; once for each assumption, at most 32 times. */
export const assumptions = Schema.optionalKey(
  Schema.Union([assumptionText, Schema.Array(assumptionText).check(Schema.isMaxLength(32))])
)

/** The number of a shard or a slot in a path. */
export const Index = Schema.FiniteFromString.pipe(Schema.decodeTo(Schema.Natural))
