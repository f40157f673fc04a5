/** `coterie lead`: takes part in an election, and runs the command or serves `/leader`. */
import { Election } from "@coterie/election"
import { electionAt } from "@coterie/election/lead/electionAt"
import { refuseShards } from "@coterie/election/lead/holderAddress"
import { makeTickLease, type TickLease } from "@coterie/election/runTick"
import { OptionInvalid } from "@coterie/membership/options"
import {
  Console,
  Deferred,
  type Duration,
  Effect,
  flow,
  identity,
  Layer,
  Option,
  References,
  Schema,
  Stream
} from "effect"

import { CliFailure, exitCode, usageError } from "../../cli/exit.ts"
import { Timeout } from "../../cli/options.ts"
import { plainLogger } from "../../cli/print/plainLogger.ts"
import { type StopReason, StopSignal } from "../../cli/StopSignal.ts"
import type { LeadFlags } from "./flags.ts"
import { leadSettings } from "./leadSettings.ts"
import { type ScheduledRun, scheduledRun } from "./scheduledRun.ts"
import { serveLeader } from "./serveLeader.ts"
import { routeSignals } from "./signals.ts"
import { failWithoutStore, watchForHolder } from "./skipIfHeld.ts"
import { supervise, type Supervision } from "./supervise.ts"

const sidecarAddress = { host: "127.0.0.1", port: 4040 }

/** Runs until the command has ended or a signal stops it. Ends the process with the command's exit code. */
export const runLead = Effect.fnUntraced(function* (flags: LeadFlags) {
  const { command, handOver, listen, skipIfHeld } = flags
  // Node makes a pipe non-blocking when it first uses it, for the command too. Starting the command undoes that, so it must come second.
  const isTerminal = process.stderr.isTTY
  // A closed pipe must not end this process while it holds the lease.
  process.stderr.on("error", () => {})
  const quitCode = yield* Deferred.make<number>()
  const quit = Deferred.await(quitCode)
  const signals = routeSignals(command.length > 0, (code) => Deferred.doneUnsafe(quitCode, Effect.succeed(code)))
  const { period, ...settings } = yield* leadSettings(flags)
  const { claim, ignoreRepeats = Effect.void } = yield* StopSignal
  const stopped = yield* claim
  // `timeout` and npm deliver one signal twice. Ending at the second would cut `--hand-over` short, and leave the lease held.
  yield* ignoreRepeats
  const holder = skipIfHeld ? yield* watchForHolder : undefined
  const lease = makeTickLease(settings.name, settings.lease)
  const wrap = flow(period === undefined ? identity : lease.wrap, holder?.wrap ?? identity)

  const code = yield* Effect.gen(function* () {
    const election = yield* Election
    if (command.length === 0 || Option.isSome(listen))
      yield* serveLeader(
        election,
        Option.getOrElse(listen, () => sidecarAddress)
      )
    const once = yield* onceOf(period, { lease, name: settings.name }, holder?.held)
    // cron mails whatever a job prints.
    if (isTerminal || once === undefined) yield* Effect.forkScoped(sayWhoLeads(election))
    const work =
      command.length === 0
        ? Effect.raceFirst(Effect.as(stopped, exitCode.ok), quit)
        : runCommand({ command, handOver, signals, stopped, lease: settings.lease }, quit, once)
    return yield* Effect.raceFirst(work, refuseShards(election, settings.name))
  }).pipe(
    Effect.scoped,
    Effect.provide(Layer.provideMerge(electionAt(settings, wrap), plainLogger)),
    Effect.catchDefect((defect) => (isWrongOption(defect) ? Effect.fail(defect) : Effect.die(defect))),
    Effect.mapError((error) => (isWrongOption(error) ? usageError(error.message) : error)),
    Effect.provideService(References.MinimumLogLevel, "Warn")
  )
  return yield* Effect.sync(() => process.exit(code))
})

const isWrongOption = Schema.is(OptionInvalid)

/** The exit code after a signal that came while no command ran. */
const signalCodes = { SIGINT: 130, SIGTERM: 143 } satisfies Record<StopReason, number>

/** How a run that is started by cron ends without its command. */
interface Once {
  /** Each ends the wait with an exit code. */
  readonly giveUp: ReadonlyArray<Effect.Effect<number, CliFailure>>
  readonly scheduled: ScheduledRun | undefined
}

/** Undefined unless a flag says that the command runs at most once. */
const onceOf = Effect.fnUntraced(function* (
  period: Duration.Duration | undefined,
  { lease, name }: { readonly lease: TickLease; readonly name: string },
  held: Effect.Effect<void> | undefined
) {
  const scheduled = period === undefined ? undefined : yield* scheduledRun(name, period, lease)
  const giveUp =
    held === undefined ? [] : [Effect.as(held, exitCode.ok), failWithoutStore(yield* Election, yield* Timeout)]
  return scheduled === undefined && held === undefined ? undefined : ({ giveUp, scheduled } satisfies Once)
})

/** Runs the command whenever this process leads, until it ends by itself or by a signal. `quit` ends only the wait. */
const runCommand = Effect.fnUntraced(function* (
  supervision: Supervision,
  quit: Effect.Effect<number>,
  once: Once | undefined
) {
  const election = yield* Election
  let wasStopped = false
  const reasonsToGiveUp = [
    Effect.map(supervision.stopped, (signal) => {
      wasStopped = true
      return signalCodes[signal]
    }),
    quit,
    ...(once?.giveUp ?? [])
  ]
  for (;;) {
    let hasStarted = false as boolean
    const giveUp = Effect.flatMap(Effect.exit(Effect.raceAllFirst(reasonsToGiveUp)), (exit) =>
      hasStarted ? Effect.never : exit
    )
    const lead = Effect.gen(function* () {
      const { code, problem, wasCut } = yield* supervise(supervision, () => (hasStarted = true))
      if (problem !== undefined)
        yield* Console.error(`coterie: cannot run ${supervision.command[0]}: ${inWords(problem)}`)
      return { code: wasCut ? undefined : code, wasStopped }
    })
    const run =
      once?.scheduled?.(lead) ??
      Effect.catchTag(
        election.whileLeader(Effect.map(lead, ({ code }) => code)),
        "LeadershipLost",
        () => Effect.undefined
      )
    const code = yield* Effect.raceFirst(giveUp, run)
    if (code !== undefined) return code
    if (!hasStarted) continue
    const detail = "the lease was lost or not renewed in time, so the command was stopped"
    if (once !== undefined) return yield* new CliFailure({ code: exitCode.underWay, detail })
    yield* Console.error(`coterie: ${detail}; it starts again when this process leads`)
  }
})

/** The file was there at the start, so a bare ENOENT would mislead. */
const inWords = (problem: string) =>
  problem === "ENOENT" ? "the file, or the interpreter in its #! line, was not found" : problem

/** Without it, a person would not know why nothing happens. */
const sayWhoLeads = ({ changes, self }: Election["Service"]) =>
  Stream.runForEach(changes, ({ leader }) =>
    leader === undefined || leader === self ? Effect.void : Console.error(`coterie: ${leader} leads`)
  )
