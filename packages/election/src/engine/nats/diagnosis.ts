/** The diagnosis of NATS, which needs no network. */
import { Effect, Schema } from "effect"

import type { EngineReading } from "../../EngineReading.ts"
import { assetsOf } from "./core/assets.ts"
import { type Look, withSearch } from "./core/Look.ts"
import { readingOf } from "./core/readingOf.ts"
import { routeFindings } from "./core/routeFindings.ts"
import { membersOf, missingServers } from "./core/servers.ts"
import { type NatsLook, NatsSurvey } from "./NatsSurvey.ts"
import { nameOfPeer } from "./peerNames.ts"

const lookOf = (look: NatsLook): Look => ({ ...look, nameOfPeer, deadRoutes: [], routePorts: [] })

/** What a survey means. */
export const judge = ({ atMillis, later, look, search }: NatsSurvey): EngineReading => {
  const first = lookOf(look)
  const found = search ? withSearch(first, search, missingServers(membersOf(first, assetsOf(first)))) : first
  const reading = readingOf(found, later && lookOf(later))
  const causes = routeFindings(found.routePorts, reading.findings, atMillis)
  return { ...reading, findings: [...causes, ...reading.findings] }
}

/** The rules of NATS, and the reading for the answers that `inspect` gave to `onAnswers`. */
export const natsDiagnosis = {
  rules: [],
  judge: (answers: unknown): Effect.Effect<EngineReading, Schema.SchemaError> =>
    Effect.map(Schema.decodeUnknownEffect(Schema.toCodecJson(NatsSurvey))(answers), judge)
}
