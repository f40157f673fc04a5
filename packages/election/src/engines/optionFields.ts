/** The options that drivers of engines have in common: durations, bounds, origins and TLS. */
import { timeProblem, withDefault } from "@coterie/membership/internal/options"
import { Schema } from "effect"

/** A whole number within bounds, with a default. */
export const count = (value: number, minimum: number, maximum: number) =>
  withDefault(Schema.Int.check(Schema.isBetween({ minimum, maximum })), value)

/** The origin of an engine's HTTP API, such as `http://127.0.0.1:2379`; no path, no user name. */
export const EngineOrigin = Schema.String.check(
  Schema.makeFilter((text) => {
    const url = URL.canParse(text) ? new URL(text) : undefined
    const isOrigin = url !== undefined && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/`
    return isOrigin ? undefined : "expected an http or https origin such as http://127.0.0.1:2379"
  })
)

/** TLS towards an engine's nodes; all files as PEM text. */
export const EngineTls = Schema.Struct({
  /** Authorities that may sign a node's certificate. Default: the public ones. */
  ca: Schema.optionalKey(Schema.String),
  /** This client's certificate, for nodes that verify clients. */
  cert: Schema.optionalKey(Schema.String),
  /** The key of `cert`. */
  key: Schema.optionalKey(Schema.RedactedFromValue(Schema.String)),
  /** Name to expect in a node's certificate. Default: the host in its URL. */
  servername: Schema.optionalKey(Schema.String),
  /** Refuse a certificate that does not verify. Default true; false only for trials. */
  rejectUnauthorized: withDefault(Schema.Boolean, true)
})
export type EngineTls = typeof EngineTls.Type

/**
 * Groups of an engine, at most 1000, each with credentials and TLS of its own when it needs others than the rest.
 * Default none.
 */
export const engineGroups = <Auth extends Schema.Top>(auth: Auth) =>
  withDefault(
    Schema.Array(
      Schema.Struct({
        /** The group's name in status, metrics and decisions; 1 to 256 characters, unique. */
        name: Schema.NonEmptyString.check(Schema.isMaxLength(256)),
        /** The group's local engine node. */
        url: EngineOrigin,
        auth: Schema.optionalKey(auth),
        tls: Schema.optionalKey(EngineTls)
      })
    ).check(Schema.isMaxLength(1000)),
    []
  )

/** What is wrong with the options of a driver as a whole: a group named twice, or a duration out of bounds. */
export const engineOptionProblem = ({
  groups,
  ...options
}: {
  readonly groups: ReadonlyArray<{ readonly name: string }>
}): Schema.FilterIssue | undefined => {
  const names = groups.map(({ name }) => name)
  const duplicate = names.find((name, index) => names.indexOf(name) !== index)
  return duplicate === undefined
    ? timeProblem(options)
    : { path: ["groups"], issue: `groups has two entries named ${duplicate}; names must be unique` }
}
