/**
 * The kinds of value a configuration holds, each as a codec from the text an operator writes.
 *
 * Every message completes the sentence "<path>: expected ...", and names an example of what would be right.
 */
import { formatHostPort, parseHostPort } from "@coterie/membership/internal/hostPort"
import { readTime } from "@coterie/membership/internal/options"
import { Duration, Effect, Option, Redacted, Schema, type SchemaAST, SchemaGetter } from "effect"

/** Text of a given form; `expected` completes "expected ...". */
export const matching = (pattern: RegExp, expected: string) =>
  Schema.String.annotate({ message: `expected ${expected}` }).check(
    Schema.isPattern(pattern, { message: `expected ${expected}` })
  )

/** Text of 1 to `length` printable ASCII characters without spaces. */
export const name = (length: number) =>
  matching(new RegExp(`^[\\x21-\\x7e]{1,${length}}$`), `1 to ${length} printable ASCII characters without spaces`)

/** The name of a cluster or an engine. */
export const identifier = (length: number) =>
  matching(new RegExp(`^[\\w.-]{1,${length}}$`), `1 to ${length} letters, digits and ._-`).check(
    Schema.isPattern(/^[A-Za-z0-9]/, { message: "expected a name that begins with a letter or a digit" })
  )

const unitMillis: Readonly<Record<string, number>> = {
  d: 86_400_000,
  h: 3_600_000,
  m: 60_000,
  s: 1000,
  ms: 1
}
const durationPattern = /^\d+(?:\.\d+)?(?:ms|s|m|h|d| (?:milli|second|minute|hour|day|week)s?)$/u

const parseDuration = (text: string): Duration.Duration => Option.getOrElse(readTime(text), () => Duration.zero)

/**
 * Writes a duration the way the configuration accepts it, in the largest unit that is exact: 90000 ms is "90s", 120000
 * ms is "2m".
 */
export const formatDuration = (duration: Duration.Duration): string => {
  const millis = Duration.toMillis(duration)
  const [unit, size] = Object.entries(unitMillis).find(([, size]) => millis > 0 && millis % size === 0) ?? ["ms", 1]
  return `${millis / size}${unit}`
}

const durationText = "a duration such as 500ms, 1s or 2m"

/** Whether the schema of a value as it is written is that of a length of time. */
export const isDurationText = (ast: SchemaAST.AST): boolean =>
  ast.annotations?.["message"] === `expected ${durationText}`

/** Makes the schema of a time between two bounds, written as 500ms, 1s, 2m, 1h or 1d, or in words, as "5 seconds". */
export const durationBetween = (minimum: string, maximum: string) =>
  matching(durationPattern, durationText)
    .check(
      Schema.makeFilter((text: string) => {
        const millis = Duration.toMillis(parseDuration(text))
        return millis >= Duration.toMillis(parseDuration(minimum)) &&
          millis <= Duration.toMillis(parseDuration(maximum))
          ? undefined
          : `expected a duration from ${minimum} to ${maximum}`
      })
    )
    .pipe(
      Schema.decodeTo(Schema.Duration, {
        decode: SchemaGetter.transform(parseDuration),
        encode: SchemaGetter.transform(formatDuration)
      })
    )

const parsePart = (text: string): number => Number.parseFloat(text) / (text.endsWith("%") ? 100 : 1)

/** A part of a whole up to `most` percent, written as 10% or 0.1. Its value is from 0 to 1. */
export const percentUpTo = (most: number) => {
  const expected = `a percentage from 0% to ${most}%, such as 10%`
  return matching(/^\d+(\.\d+)?( ?%)?$/u, expected)
    .check(Schema.makeFilter((text: string) => (parsePart(text) <= most / 100 ? undefined : `expected ${expected}`)))
    .pipe(
      Schema.decodeTo(Schema.Finite, {
        decode: SchemaGetter.transform(parsePart),
        encode: SchemaGetter.transform((part) => `${Number((100 * part).toPrecision(12))}%`)
      })
    )
}

const hostPortText = "host:port such as 127.0.0.1:7480 or [::1]:7480"

/** Where to listen: host:port, an IPv6 address in brackets. */
export const HostPort = Schema.String.annotate({ message: `expected ${hostPortText}` })
  .check(
    Schema.makeFilter((text: string) => {
      if (parseHostPort(text, 0) !== undefined) return undefined
      const isPortWrong = parseHostPort(text.replace(/\d+$/, "1")) !== undefined
      return `expected ${isPortWrong ? "a port from 0 to 65535" : hostPortText}`
    })
  )
  .pipe(
    Schema.decodeTo(Schema.Struct({ host: Schema.String, port: Schema.Int }), {
      decode: SchemaGetter.transform((text) => parseHostPort(text, 0) ?? { host: "", port: 0 }),
      encode: SchemaGetter.transform(formatHostPort)
    })
  )

const isHttpUrl = (text: string): boolean => {
  const url = URL.parse(text)
  return url !== null && /^https?:$/.test(url.protocol) && url.username === "" && url.password === ""
}

const url = (expected: string, isRight: (text: string) => boolean) =>
  Schema.String.annotate({ message: `expected ${expected}` }).check(
    Schema.makeFilter((text: string) => {
      if (isRight(text)) return undefined
      const isLoginUnnamed = /^\w+:\/\/[^/]*@/.test(text) && !expected.includes("user name")
      return `expected ${isLoginUnnamed ? "an address without user name or password" : expected}`
    })
  )

/** Where an agent answers operators: a URL, or host:port, which becomes one. */
export const AgentUrl = url(
  "host:port such as 10.0.0.5:7480, or a URL such as http://10.0.0.5:7480 without user name or password",
  (text) => isHttpUrl(text) || isDialable(text)
).pipe(
  Schema.decodeTo(Schema.String, {
    decode: SchemaGetter.transform((text) => (isHttpUrl(text) ? text : `http://${text}`)),
    encode: SchemaGetter.transform((text) => text)
  })
)

/** Where peers reach a node: a URL for heartbeats over HTTP, host:port for SWIM. */
export const PeerAddress = url(
  "a URL such as http://10.0.0.5:7481, or with SWIM host:port such as 10.0.0.5:7481",
  (text) => isHttpUrl(text) || isDialable(text)
)

/** Where heartbeats reach a peer. */
export const PeerUrl = url("a URL such as http://10.0.0.5:7481; host:port is for SWIM", isHttpUrl)

/** Where SWIM reaches a peer. */
export const SwimAddress = url("host:port for SWIM, such as 10.0.0.5:7481", (text) => isDialable(text))

/** Where a SWIM cluster is found: host:port, or the name of a service record. */
export const SwimSeed = url(
  "host:port such as 10.0.0.5:7481, or a service record such as srv:_coterie._udp.example",
  (text) => isDialable(text) || /^srv:[A-Za-z0-9._-]{1,253}$/.test(text)
)

const isDialable = (text: string): boolean => parseHostPort(text) !== undefined

/** The address of an engine's node, as in the example. */
export const engineUrl = (example: string, isRight: (text: string) => boolean) =>
  url(`an address such as ${example}, without path, user name or password`, isRight)

const isOrigin = (text: string): boolean => isHttpUrl(text) && new URL(text).href === `${new URL(text).origin}/`

/** The origin of an engine's HTTP API: scheme, host and port. */
export const httpOrigin = (example: string) => engineUrl(example, isOrigin)

/** `content` tells `namedFiles.ts` what to check. */
const pathOf = (content: "any" | "pem") =>
  Schema.String.annotate({ message: "expected a path", content }).check(
    Schema.isPattern(/^[^\0]+$/, { message: "expected a path" })
  )

/**
 * The path of a file or directory, relative to the configuration file. A key `x_file` beside a secret named `x` is read
 * into `x`.
 */
export const FilePath = pathOf("any")

/** The path of a file with certificates, keys or credentials. */
export const PemFile = pathOf("pem")

/** A secret of at least this length. It encodes to `***`, so that no dump of a configuration holds it. */
export const secretOf = (lengthMin: number) =>
  Schema.String.annotate({ message: "expected text", lengthMin }).pipe(
    Schema.decodeTo(Schema.Redacted(Schema.String), {
      decode: SchemaGetter.transform((text: string) => Redacted.make(text)),
      encode: SchemaGetter.transform(() => "***")
    })
  )

/**
 * Text that decodes to a `Redacted`. The agent prints it as `***`, refuses it in a file that other users may read, and
 * reads it from the file that a `FilePath` named `x_file` beside it gives. Any other `Redacted` schema gets the same.
 */
export const Secret = secretOf(0)

/** Makes the schema of a key that takes one of a few words. */
export const oneOf = <const Words extends ReadonlyArray<string>>(...words: Words) =>
  Schema.Literals(words).annotate({ message: `expected one of ${words.join(", ")}` })

/** The schema of a key that is true or false. */
export const Switch = Schema.Boolean.annotate({ message: "expected true or false" })

/** Documents a key that must be set. */
export const required = <S extends Schema.Top>(schema: S, description: string) =>
  schema.pipe(Schema.annotateKey({ description, messageMissingKey: "is required" }))

/** Documents a key that may be left out. */
export const optional = <S extends Schema.Top>(schema: S, description: string) =>
  Schema.optionalKey(schema).pipe(Schema.annotateKey({ description }))

/** Documents a key and gives it the default that applies when it is left out, as an operator would write it. */
export const withDefault = <S extends Schema.Top>(schema: S, fallback: S["Encoded"], description: string) =>
  schema.pipe(Schema.withDecodingDefaultKey(Effect.succeed(fallback)), Schema.annotateKey({ description, fallback }))

/** How the message on a key that a section does not know begins; its keys follow. */
export const unknownKey = "unknown key; known here: "

export const section = <const Fields extends Schema.Struct.Fields>(fields: Fields) =>
  Schema.Struct(fields).annotate({
    message: "expected a section: keys indented under it",
    messageUnexpectedKey: `${unknownKey}${Object.keys(fields)
      .filter((key) => fields[key]?.ast._tag !== "Never")
      .join(", ")}`
  })

export const listOf = <S extends Schema.Constraint>(entry: S, max: number) =>
  Schema.Array(entry)
    .annotate({ message: 'expected a list: [a, b], or a line that begins with "-" for each entry' })
    .check(Schema.isMaxLength(max, { message: `expected at most ${max} entries` }))

/** Refuses a list that has an entry twice; `nameOf` tells what names an entry, and the key that holds it. */
export const once = <Entry>(nameOf: (entry: Entry) => string, ...key: ReadonlyArray<string>) =>
  Schema.makeFilter((entries: ReadonlyArray<Entry>) => {
    const names = entries.map(nameOf)
    return names.flatMap((name, index) =>
      names.indexOf(name) < index ? [{ path: [index, ...key], issue: `"${name}" is listed twice` }] : []
    )
  })

/** An issue with the key at this path. */
export const issueAt = (path: ReadonlyArray<string | number>, issue: string): Schema.FilterIssue => ({
  path,
  issue
})
