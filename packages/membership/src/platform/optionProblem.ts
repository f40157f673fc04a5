/** Words for options that are wrong: one sentence that names the option, its value, and what would be right. */
import { Duration, Redacted, SchemaIssue } from "effect"

/** What is wrong with one option. */
export interface OptionProblem {
  /** Where it stands, such as `ttl` or `groups[0].url`; empty when the options as a whole are meant. */
  readonly option: string
  readonly detail: string
}

/**
 * What a schema's filter returns for an option that breaks a rule, such as "must be 500 ms to 1 day"; `why` ends the
 * sentence.
 */
export const wrongOption = <Options extends object>(
  options: Options,
  option: keyof Options & string,
  rule: string,
  why?: string
): { readonly path: readonly [string]; readonly issue: string } => ({
  path: [option],
  issue: `${option} ${rule}${not(options[option], [option])}${why === undefined ? "" : `: ${why}`}`
})

const format = SchemaIssue.makeFormatterStandardSchemaV1()

/** The first problem that a schema found with the options. */
export const problemOf = (issue: SchemaIssue.Issue, options: unknown): OptionProblem => {
  const [first] = format(issue).issues
  const whole = (first?.path ?? []).map((part) => (typeof part === "object" ? part.key : part))
  // The path inside a secret is not one that the user wrote.
  const secret = whole.findIndex((_, end) => Redacted.isRedacted(valueAt(options, whole.slice(0, end))))
  const path = secret === -1 ? whole : whole.slice(0, secret)
  const option = path.map((part) => (typeof part === "number" ? `[${part}]` : `.${String(part)}`)).join("")
  return sentence(option.replace(/^\./, ""), first?.message ?? "", not(valueAt(options, path), path))
}

const sentence = (option: string, message: string, value: string): OptionProblem => {
  if (message === "Missing key") return { option, detail: `${option} is missing` }
  const expected = /^expected (.*)$/is.exec(message)?.[1]
  if (expected !== undefined) return { option, detail: `${option || "options"} must be ${expected}${value}` }
  // A filter's own sentence has the option and its value.
  if (option === "" || message.startsWith(option)) return { option, detail: message }
  return { option, detail: `${option}: ${message}${value}` }
}

const valueAt = (options: unknown, path: ReadonlyArray<PropertyKey>): unknown =>
  path.reduce<unknown>(
    (inner, key) => (typeof inner === "object" && inner !== null ? Reflect.get(inner, key) : undefined),
    options
  )

const secretName = /password|secret|token|auth|credentials|keys?$/i

/** Longest value that is shown, in characters. */
const shownMax = 60

/** `, not <value>`; empty when the value would not help or may be a secret. */
const not = (value: unknown, path: ReadonlyArray<PropertyKey>): string => {
  if (value === undefined || path.some((part) => secretName.test(String(part)))) return ""
  const text = withoutCredentials(Duration.isDuration(value) ? inWords(value) : json(value))
  return `, not ${text.length > shownMax ? `${text.slice(0, shownMax)}...` : text}`
}

/** A URL that is refused may be malformed, so its password may hold any character. */
const withoutCredentials = (text: string): string =>
  text.replace(/(\/\/|:(?!.*\/\/)).*@/, "$1***@").replace(/(password=).*[^"]/i, "$1***")

/** A time with units as our messages write them: `1 m 30 s`. */
const inWords = (value: Duration.Duration): string => Duration.format(value).replaceAll(/(\d)([a-z])/g, "$1 $2")

const json = (value: unknown): string => {
  if (typeof value === "number" || typeof value === "bigint") return String(value)
  if (typeof value === "function" || typeof value === "symbol") return `a ${typeof value}`
  return JSON.stringify(value, (key, inner: unknown) => {
    if (secretName.test(key)) return "***"
    return typeof inner === "bigint" ? String(inner) : inner
  })
}
