/** `coterie lead`: takes part in an election, and runs the command or serves `/leader`. */
import { once } from "node:events"
import { existsSync } from "node:fs"
import { createServer } from "node:http"

import { Election } from "@coterie/election"
import { layerNoProofs } from "@coterie/election/internal/DeathProofs"
import { electionAt } from "@coterie/election/internal/electionAt"
import { refuseShards } from "@coterie/election/internal/holderAddress"
import { isKubernetes, kubernetesLease } from "@coterie/election/internal/openStore"
import { makeTickLease, type TickLease } from "@coterie/election/internal/runTick"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Console, Deferred, Duration, Effect, flow, identity, Layer, Option, References, Schema, Stream } from "effect"

import { CliFailure, exitCode, usageError } from "../../cli/exit.ts"
import { Timeout } from "../../cli/options.ts"
import { isRunnable } from "../../cli/process/isRunnable.ts"
import { type StopReason, StopSignal } from "../../cli/StopSignal.ts"
import { storeOf } from "../../cli/storeFlags.ts"
import type { LeadFlags } from "./flags.ts"
import { plainLogger } from "./plainLogger.ts"
import { type ScheduledRun, scheduledRun } from "./scheduledRun.ts"
import { routeSignals } from "./signals.ts"
import { failWithoutStore, watchForHolder } from "./skipIfHeld.ts"
import { watchdogProblem } from "./spawnWatchdog.ts"
import { supervise, type Supervision } from "./supervise.ts"

const sidecarAddress = { host: "127.0.0.1", port: 4040 }

/** Runs until the command has ended or a signal stops it. Ends the process with the command's exit code. */
export const runLead = Effect.fnUntraced(function* (flags: LeadFlags) {
  const { command, handOver, listen, skipIfHeld } = flags
  // On first use, Node makes the stderr pipe non-blocking, which also affects the command. Starting the command
  // undoes that, so stderr must be used first.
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
    const singleRun = yield* singleRunOf(period, { lease, name: settings.name }, holder?.held)
    // cron mails whatever a job prints.
    if (isTerminal || singleRun === undefined) yield* Effect.forkScoped(printOtherLeaders(election))
    const work =
      command.length === 0
        ? Effect.raceFirst(Effect.as(stopped, exitCode.ok), quit)
        : runCommand({ command, handOver, signals, stopped, lease: settings.lease }, quit, singleRun)
    return yield* Effect.raceFirst(work, refuseShards(election, settings.name))
  }).pipe(
    Effect.scoped,
    // The command, or the program beside a sidecar, can outlive this process, so its death must prove nothing.
    Effect.provide(Layer.provideMerge(electionAt(settings, wrap), [plainLogger, layerNoProofs])),
    Effect.catchDefect((defect) => (isWrongOption(defect) ? Effect.fail(defect) : Effect.die(defect))),
    Effect.mapError((error) => (isWrongOption(error) ? usageError(error.message) : error)),
    Effect.provideService(References.MinimumLogLevel, "Warn")
  )
  return yield* Effect.sync(() => process.exit(code))
})

/** Checks the flags before the wait begins: a mistake must not stay hidden until the day on which this process leads. */
const leadSettings = Effect.fnUntraced(function* (flags: LeadFlags) {
  const [program] = flags.command
  // `-- $UNSET` must not become a sidecar, which would hold the lease and run nothing.
  if (program === undefined && process.argv.at(-1) === "--")
    return yield* usageError("no command follows --; name one, or omit -- to serve only /leader")
  if (program === undefined && flags.skipIfHeld) return yield* usageError("--skip-if-held needs a command after --")
  const period = flags.now ? Duration.zero : Option.getOrUndefined(flags.period)
  const jobFlag = flags.now ? "--now" : "--period"
  if (program === undefined && period !== undefined) return yield* usageError(`${jobFlag} needs a command after --`)
  // Two jobs with the default name would take each other's runs for their own.
  if (period !== undefined && Option.isNone(flags.name))
    return yield* usageError(`${jobFlag} needs --name, a name that no other job uses in this store`)
  const store = yield* storeOf(flags)
  if (program !== undefined) yield* checkCommand(program)
  const lease = Option.getOrElse(flags.lease, () => (isKubernetes(store) ? kubernetesLease : Duration.seconds(10)))
  return {
    /** Undefined unless the command is a scheduled job, and zero for a manual run of one. */
    period,
    store,
    lease,
    name: Option.getOrElse(flags.name, () => "leader"),
    self: Option.getOrUndefined(flags.self)
  }
})

const checkCommand = (program: string): Effect.Effect<void, CliFailure> => {
  if (process.platform === "win32")
    return usageError("a command needs process groups, which Windows lacks; ask /leader instead")
  const detail = watchdogProblem()
  return detail === undefined ? findProgram(program) : new CliFailure({ code: exitCode.internal, detail })
}

/** Fails with the codes of a shell. */
const findProgram = (program: string): Effect.Effect<void, CliFailure> => {
  if (isRunnable(program)) return Effect.void
  const [code, problem] =
    program.includes("/") && existsSync(program) ? [126, "not executable"] : [127, "command not found"]
  return new CliFailure({ code, detail: `${program}: ${problem}` })
}

const isWrongOption = Schema.is(OptionInvalid)

/** The exit code after a signal that came while no command ran. */
const signalCodes = { SIGINT: 130, SIGTERM: 143 } satisfies Record<StopReason, number>

/** The settings of a command that runs at most once, as under cron. */
interface SingleRun {
  /** Each of these ends the wait for leadership with an exit code, and the command does not run. */
  readonly giveUp: ReadonlyArray<Effect.Effect<number, CliFailure>>
  readonly scheduled: ScheduledRun | undefined
}

/** Undefined unless a flag says that the command runs at most once. */
const singleRunOf = Effect.fnUntraced(function* (
  period: Duration.Duration | undefined,
  { lease, name }: { readonly lease: TickLease; readonly name: string },
  held: Effect.Effect<void> | undefined
) {
  const scheduled = period === undefined ? undefined : yield* scheduledRun(name, period, lease)
  const giveUp =
    held === undefined ? [] : [Effect.as(held, exitCode.ok), failWithoutStore(yield* Election, yield* Timeout)]
  return scheduled === undefined && held === undefined ? undefined : ({ giveUp, scheduled } satisfies SingleRun)
})

/** Runs the command whenever this process leads, until it ends by itself or by a signal. `quit` ends only the wait. */
const runCommand = Effect.fnUntraced(function* (
  supervision: Supervision,
  quit: Effect.Effect<number>,
  singleRun: SingleRun | undefined
) {
  const election = yield* Election
  let wasStopped = false
  const reasonsToGiveUp = [
    Effect.map(supervision.stopped, (signal) => {
      wasStopped = true
      return signalCodes[signal]
    }),
    quit,
    ...(singleRun?.giveUp ?? [])
  ]
  for (;;) {
    let hasStarted = false as boolean
    const giveUp = Effect.flatMap(Effect.exit(Effect.raceAllFirst(reasonsToGiveUp)), (exit) =>
      hasStarted ? Effect.never : exit
    )
    const lead = Effect.gen(function* () {
      const { code, problem, wasCut } = yield* supervise(supervision, () => (hasStarted = true))
      if (problem !== undefined)
        yield* Console.error(`coterie: cannot run ${supervision.command[0]}: ${explainSpawnError(problem)}`)
      return { code: wasCut ? undefined : code, wasStopped }
    })
    const run =
      singleRun?.scheduled?.(lead) ??
      Effect.catchTag(
        election.whileLeader(Effect.map(lead, ({ code }) => code)),
        "LeadershipLost",
        () => Effect.undefined
      )
    const code = yield* Effect.raceFirst(giveUp, run)
    if (code !== undefined) return code
    if (!hasStarted) continue
    const detail = "the lease was lost or not renewed in time, so the command was stopped"
    if (singleRun !== undefined) return yield* new CliFailure({ code: exitCode.underWay, detail })
    yield* Console.error(`coterie: ${detail}; it starts again when this process leads`)
  }
})

/** Serves `/leader` until the scope closes. The status is 200 while this process leads, and 503 otherwise. */
const serveLeader = Effect.fnUntraced(function* (
  { leadership, self }: Election["Service"],
  { host, port }: { readonly host: string; readonly port: number }
) {
  const run = Effect.runSyncWith(yield* Effect.context())
  const server = createServer((request, response) => {
    if (request.url?.split("?")[0] !== "/leader")
      return void response.writeHead(404).end("only /leader is served here\n")
    const { leader = null, term } = run(leadership)
    const isLeader = leader === self
    response.writeHead(isLeader ? 200 : 503, {
      "content-type": "application/json",
      "cache-control": "no-store"
    })
    response.end(`${JSON.stringify({ isLeader, token: isLeader ? term : null, leader })}\n`)
  })
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close().closeAllConnections()))
  yield* Effect.tryPromise({
    try: () => once(server.listen(port, host), "listening"),
    catch: (cause) =>
      new CliFailure({
        code: exitCode.internal,
        detail: `cannot serve /leader (${String(cause)}); choose another address with --listen`
      })
  })
})

/** The file was there at the start, so a bare ENOENT would mislead. */
const explainSpawnError = (problem: string) =>
  problem === "ENOENT" ? "the file, or the interpreter in its #! line, was not found" : problem

/** Tells the user why the command is not running here. */
const printOtherLeaders = ({ changes, self }: Election["Service"]) =>
  Stream.runForEach(changes, ({ leader }) =>
    leader === undefined || leader === self ? Effect.void : Console.error(`coterie: ${leader} leads`)
  )
