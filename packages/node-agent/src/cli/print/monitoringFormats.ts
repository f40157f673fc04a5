/** `--format`: the conventions of Nagios, and the text format of Prometheus. */
import { Console, Effect } from "effect"

import { CliFailure, exitCode } from "../exit.ts"
import { printable } from "./table.ts"

/** The states of the Monitoring Plugins convention. Each one's index is its exit code. */
const states = ["OK", "WARNING", "CRITICAL", "UNKNOWN"] as const

/** A plugin's output and exit code. */
export interface PluginResult {
  readonly code: number
  readonly lines: ReadonlyArray<string>
}

/** Nagios takes all that follows a bar for performance data. */
const withoutBars = (text: string): string => printable(text).replaceAll("|", "¦")

/** The first line is the summary, and `data` follows it. */
export const pluginResult = (
  state: (typeof states)[number],
  [first = "", ...more]: ReadonlyArray<string>,
  data = ""
): PluginResult => ({
  code: states.indexOf(state),
  lines: [`COTERIE ${state} - ${withoutBars(first)}${data}`, ...more.map(withoutBars)]
})

/** By the convention, a service that does not answer is critical, and a check that cannot be made is unknown. */
export const nagiosFailure = ({
  code,
  detail,
  isInconclusive = false
}: Pick<CliFailure, "code" | "detail" | "isInconclusive">): PluginResult =>
  pluginResult(code === exitCode.unreachable && !isInconclusive ? "CRITICAL" : "UNKNOWN", detail.split("\n"))

/** Prints a plugin's output, and ends with its exit code. */
export const printPluginResult = ({ code, lines }: PluginResult): Effect.Effect<void, CliFailure> =>
  Effect.andThen(Console.log(lines.join("\n")), code === 0 ? Effect.void : new CliFailure({ code, detail: "" }))

/** One value of a gauge; left out if it is undefined. */
export type Sample = readonly [labels: Readonly<Record<string, string>>, value: number | boolean | undefined]

const quoted = (text: string): string => `"${text.replaceAll(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`

/** Makes the lines of gauges whose names begin with `prefix`, and which all have the `common` labels. */
export const gauges =
  (prefix: string, common: Sample[0] = {}) =>
  (name: string, help: string, samples: ReadonlyArray<Sample>): ReadonlyArray<string> => {
    const lines = samples.flatMap(([labels, value]) => {
      const pairs = Object.entries({ ...common, ...labels }).map(([key, text]) => `${key}=${quoted(text)}`)
      return value === undefined ? [] : `${prefix}_${name}{${pairs.join(",")}} ${Number(value)}`
    })
    return lines.length === 0 ? [] : [`# HELP ${prefix}_${name} ${help}`, `# TYPE ${prefix}_${name} gauge`, ...lines]
  }
