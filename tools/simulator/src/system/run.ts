/** One run: processes start, faults strike and end, the service must recover, and all processes stop. */
import { inspect } from "node:util"

import { bundle } from "./bundle.ts"
import { injectFaults } from "./faults.ts"
import { type MistakeName, mistakes } from "./mistakes.ts"
import { calmAtMillis, checkLeaseIsFree, checkLeftovers, checkStopping } from "./promises/ending.ts"
import type { Violation } from "./promises/Violation.ts"
import type { Entry, Scenario, Workload } from "./Workload.ts"
import { type WorkloadName, workloads } from "./workloads/workloads.ts"
import type { Host } from "./world/Host.ts"
import type { Process } from "./world/Process.ts"
import { World } from "./world/World.ts"

/** What to run. The same values give the same trace. */
export interface SystemRun {
  readonly workload: WorkloadName
  readonly seed: number
  /** Makes it a short run without faults, in which the first process gets SIGTERM after this many of its callbacks. */
  readonly stopAt?: number | undefined
  /** Plants a mistake in the product, to show that the checker finds it. */
  readonly mistake?: MistakeName | undefined
}

/** What came of a run. */
export interface Outcome {
  /** Earliest first. */
  readonly violations: ReadonlyArray<Violation>
  readonly simulatedMillis: number
  readonly traceHash: string
  /** In a short run: whether the service was up before the step `stopAt`, so that later steps show nothing new. */
  readonly isPastStart: boolean
}

/** How long the faults go on. */
const stormLeases = 15

/** A run that takes more is in a busy loop, or waits for something that never happens. */
const runMax = { steps: 2_000_000, millis: 900_000 }

const bundles = new Map<string, ReturnType<typeof bundle>>()

/** Runs one seed. Only one run may be under way in a process, because it handles the uncaught errors. */
export const runSystem = async (
  { mistake, seed, stopAt, workload }: SystemRun,
  trace?: (line: string) => void
): Promise<Outcome> => {
  const { entry, setUp } = workloads[workload] as unknown as Workload<Entry>
  const bundled = bundles.get(`${workload} ${mistake}`) ?? bundle(entry, mistake && mistakes[mistake])
  bundles.set(`${workload} ${mistake}`, bundled)
  const evaluate = await bundled
  const world = new World(seed, trace)
  const { timeline } = world
  const load = (process: Process) => evaluate(process, world) as Entry
  const scenario = setUp(world, load)
  const stage: Stage = { world, scenario, load, isClosing: false }
  let isPastStart: boolean | undefined
  const script = async (): Promise<void> => {
    if (stopAt === undefined) await storm(stage)
    else isPastStart = await stopOnce(stage, stopAt)
    await recover(stage)
    await close(stage)
  }
  let isOver = false
  script().then(
    () => (isOver = true),
    (cause: unknown) => world.violate("harness", inspect(cause))
  )
  void watchStops(stage)
  const isStuck = () => timeline.steps > runMax.steps || timeline.now > runMax.millis
  const uncaught = (cause: unknown) => world.uncaught(cause)
  process.on("unhandledRejection", uncaught).on("uncaughtException", uncaught)
  try {
    await timeline.runUntil(() => isOver || world.violations.length > 0 || isStuck())
  } finally {
    process.off("unhandledRejection", uncaught).off("uncaughtException", uncaught)
  }
  if (isStuck()) world.violate("stuck", `the run has not ended after ${timeline.steps} steps`)
  return {
    violations: [...world.violations, ...scenario.violations()].toSorted((one, other) => one.at - other.at),
    simulatedMillis: timeline.now,
    traceHash: world.traceHash,
    isPastStart: isPastStart ?? true
  }
}

interface Stage {
  readonly world: World
  readonly scenario: Scenario<Entry>
  readonly load: (process: Process) => Entry
  isClosing: boolean
}

/** Starts a process on the machine, and a new one some time after each has ended. */
const supervise = async (stage: Stage, host: Host, delayMillis: number): Promise<void> => {
  const { load, scenario, world } = stage
  await world.timeline.sleep(delayMillis)
  while (!stage.isClosing && !host.isOn) await world.timeline.sleep(100)
  if (stage.isClosing) return
  let api: Entry | undefined
  const process = world.spawn(host, (started) => {
    started.args = scenario.args ?? []
    api = load(started)
    void scenario.main(started, api).then(() => (started.hasSettled = true))
  })
  const ending = await process.ended
  checkLeftovers(process, ending, api?.liveFibers() ?? 0)
  if (ending !== "SIGKILL") checkLeaseIsFree(process, world, scenario)
  const { random } = world
  return supervise(stage, host, random.between(0, random.pick([50, 2 * scenario.leaseMillis])))
}

const watchStops = async ({ scenario, world }: Stage): Promise<never> => {
  for (;;) {
    await world.timeline.sleep(100)
    for (const process of world.alive) checkStopping(process, scenario)
  }
}

/** Some processes join late. */
const storm = async (stage: Stage): Promise<void> => {
  const { scenario, world } = stage
  const { random, timeline } = world
  const stormMillis = stormLeases * scenario.leaseMillis
  for (const host of scenario.hosts)
    void supervise(stage, host, random.between(0, random.chance(0.2) ? stormMillis : 500))
  void injectFaults(world, scenario)
  await timeline.sleep(stormMillis)
}

/** Returns whether the service was up before the stop. */
const stopOnce = async (stage: Stage, step: number): Promise<boolean> => {
  const { scenario, world } = stage
  for (const [index, host] of scenario.hosts.entries())
    void supervise(stage, host, index === 0 ? 0 : world.random.between(1, 300))
  await world.timeline.sleep(0)
  const [first] = world.processes
  let wasUp = true
  first?.afterSteps(step, () => {
    wasUp = scenario.missing(0) === undefined
    first.terminate()
  })
  await first?.ended
  return wasUp
}

const recover = async ({ scenario, world }: Stage): Promise<void> => {
  const { timeline } = world
  world.isStormy = false
  await timeline.sleep(world.troubleUntilMillis - timeline.now)
  while (world.alive.some(({ terminated }) => terminated !== undefined)) await timeline.sleep(100)
  world.log("run", "is calm")
  const calmMillis = timeline.now
  for (let missing; (missing = scenario.missing(calmMillis)) !== undefined; await timeline.sleep(250)) {
    if (timeline.now > calmMillis + scenario.recoveryMillis)
      return world.violate("noRecovery", `${scenario.recoveryMillis} ms after the last fault, ${missing}`)
  }
}

/** Stops all processes, together or one after the other. */
const close = async (stage: Stage): Promise<void> => {
  const { scenario, world } = stage
  const { random, timeline } = world
  await timeline.sleep(calmAtMillis(world.troubleUntilMillis) + 1 - timeline.now)
  await scenario.whenRecovered?.()
  stage.isClosing = true
  const spreadMillis = random.pick([0, 20, scenario.leaseMillis])
  for (const process of world.alive) timeline.after(random.between(0, spreadMillis), () => process.terminate())
  await Promise.all(world.alive.map(({ ended }) => ended))
  await timeline.sleep(100)
}
