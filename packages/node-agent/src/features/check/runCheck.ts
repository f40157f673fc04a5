import { fewOf, plural } from "@coterie/election/rules"
import { Console, Effect, Option, References, Result } from "effect"

import { CliFailure, exitCode, usageError } from "../../cli/exit.ts"
import { Json } from "../../cli/options.ts"
import { nagiosFailure, printPluginResult } from "../../cli/print/monitoringFormats.ts"
import { note, plain, printReport } from "../../cli/print/output.ts"
import { printAgain } from "../../cli/print/printAgain.ts"
import { printable } from "../../cli/print/table.ts"
import { allKinds, readEndpoints } from "../../direct/contact/readEndpoints.ts"
import { lagOf, readForStop } from "../../engines/readForStop.ts"
import type { Feature } from "../../Feature.ts"
import { CheckReport } from "./CheckReport.ts"
import { describeCheck, headline } from "./describeCheck.ts"
import type { CheckFlags } from "./flags.ts"
import { type Checked, checkFile, checkLive } from "./gatherCheck.ts"
import { nagiosReport, prometheusLines } from "./monitoring.ts"
import { saveRecording } from "./recordingFile.ts"
import { reportOf } from "./reportOf.ts"
import { requireKnownCodes } from "./requireKnownCodes.ts"

/** Prints the report once, or with `--watch` again and again. */
export const runCheck = Effect.fnUntraced(
  function* (features: ReadonlyArray<Feature>, flags: CheckFlags) {
    const prepared = prepare(features, flags)
    const format = Option.getOrUndefined(flags.format)
    // For Nagios, a wrong flag is a result too.
    const show =
      format === "nagios"
        ? showNagios(Effect.flatMap(prepared, ({ check }) => check))
        : format === "prometheus"
          ? showMetrics(yield* orAgain(prepared, flags))
          : showReport(yield* prepared)
    return yield* Option.isSome(flags.watch) ? printAgain(show, flags.watch.value, format !== undefined) : show
  },
  // The report says what the drivers would log.
  Effect.provideService(References.MinimumLogLevel, "None")
)

/** Checks the flags, and gives the check itself, which may run many times. */
const prepare = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>, flags: CheckFlags) {
  const conflict = conflictOf(flags, yield* Json)
  if (conflict !== undefined) return yield* usageError(conflict)
  const kinds = allKinds(features)
  yield* requireKnownCodes(features, flags.ignore)
  const expected = Option.getOrUndefined(flags.expect)
  if (Option.isSome(flags.from)) {
    const checked = yield* checkFile(flags.from.value, kinds, { muted: flags.ignore, expected })
    return { target: checked.recording.url.replace(/^.*:\/\//, ""), check: finish(checked, flags) }
  }
  const { config, endpoints } = yield* readEndpoints(features, flags)
  const muted = [...flags.ignore, ...(config?.diagnosis.ignore ?? [])]
  const check = checkLive(endpoints, { muted, expected, keepsAnswers: Option.isSome(flags.save) })
  return {
    target: endpoints.targets[0].address,
    check: Effect.flatMap(
      readForStop(check, ({ judgement }) => (flags.without.length > 0 ? lagOf(judgement.reading) : 0)),
      (checked) => finish(checked, flags)
    )
  }
})

type Prepared = Effect.Success<ReturnType<typeof prepare>>

const conflictOf = (flags: CheckFlags, isJson: boolean): string | undefined => {
  const { addresses, config, format, from, save, urls, watch, without } = flags
  if (
    Option.isSome(from) &&
    (urls.length + addresses.length > 0 || [config, save, watch].some((flag) => flag._tag === "Some"))
  )
    return "--from asks no engine, so it takes no address, -c, --save or --watch"
  return Option.isSome(format) && (isJson || without.length > 0)
    ? "--format cannot be combined with --json or --without"
    : undefined
}

/** A file that cannot be written fails only after the report is printed: the fault may not come again. */
const finish = Effect.fnUntraced(function* (checked: Checked, flags: CheckFlags) {
  const { judgement, remarks, section, title } = checked
  for (const remark of remarks) yield* note(`coterie: ${printable(remark)}`)
  const saved = yield* Effect.exit(Option.isSome(flags.save) ? save(flags.save.value, checked) : Effect.void)
  const report = yield* reportOf(checked, flags.without, flags.acceptsUnchecked, flags.ignore)
  return { report, view: { reading: judgement.reading, section, title, isVerbose: flags.verbose }, saved }
})

const save = Effect.fnUntraced(function* (file: string, { kind, recording, section }: Checked) {
  const printed = section && { ...section, lines: section.lines(plain), details: section.details?.(plain) }
  yield* saveRecording(file, { ...recording, section: printed }, kind)
  yield* note(
    `coterie: wrote ${file}; it holds addresses and the names of members, streams and users, but no passwords or data`
  )
})

/**
 * Ends with exit code 4 if the engine has problems, and 3 if the verdict is open. With `--without`, 4 says that those
 * members may not stop.
 */
const showReport = Effect.fnUntraced(function* ({ check }: Prepared) {
  const { report, saved, view } = yield* check
  yield* printReport(CheckReport, report, (paint) => describeCheck(report, view, paint))
  yield* saved
  const failure = failureOf(report)
  if (failure !== undefined) return yield* new CliFailure(failure)
})

const failureOf = ({ okToStop: stop, problems, status }: CheckReport) => {
  const code = exitCode.degraded
  if (stop !== undefined)
    return stop.isOk ? undefined : { code, detail: `it is not safe to stop ${fewOf(stop.members)} now` }
  if (status === "unknown")
    return {
      code: exitCode.unreachable,
      detail: "found no problem, but only part of the cluster could be read"
    }
  return status === "ok" ? undefined : { code, detail: `found ${plural(problems.length, "problem")}` }
}

const showNagios = Effect.fnUntraced(function* <R>(
  check: Effect.Effect<Effect.Success<Prepared["check"]>, CliFailure, R>
) {
  const result = yield* check.pipe(
    Effect.tap(({ saved }) => saved),
    Effect.match({ onSuccess: ({ report, view }) => nagiosReport(report, view), onFailure: nagiosFailure })
  )
  yield* printPluginResult(result)
})

/**
 * If the configuration cannot be read, each check tries it again. Only a wrong command line fails, which shows at its
 * first run.
 */
const orAgain = <R>(prepared: Effect.Effect<Prepared, CliFailure, R>, { config }: CheckFlags) =>
  Effect.catchIf(
    prepared,
    ({ code }) => code === exitCode.config,
    // The address may be in that configuration.
    () =>
      Effect.succeed({
        target: Option.getOrElse(config, () => ""),
        check: Effect.flatMap(prepared, ({ check }) => check)
      })
  )

/**
 * Succeeds whatever the verdict, and also when a file has gone missing, so that `check ... > new && mv new old` does
 * not keep the metrics of a healthy past.
 */
const showMetrics = Effect.fnUntraced(function* <R>({
  check,
  target
}: {
  readonly target: string
  readonly check: Effect.Effect<Effect.Success<Prepared["check"]>, CliFailure, R>
}) {
  const result = yield* Effect.result(check)
  const reason = Result.match(result, {
    onSuccess: ({ report, view }) => headline(report, view),
    onFailure: ({ detail }) => printable(detail.replaceAll("\n", "; "))
  })
  const metrics = prometheusLines(target, Result.getOrUndefined(result)?.report)
  yield* Console.log([`# ${reason}`, ...metrics].join("\n"))
  yield* Effect.fromResult(result).pipe(
    Effect.flatMap(({ saved }) => saved),
    Effect.catch(({ detail }) => note(detail.replace(/^/gm, "coterie: ")))
  )
})
