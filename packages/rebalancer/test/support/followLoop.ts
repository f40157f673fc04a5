/** Lets the loop work on a made-up cluster under faults, and judges each of its steps with the checks of `followPlans`. */
import { Clock, Effect, Fiber, Layer, Logger, Option, Semaphore } from "effect"
import { TestClock } from "effect/testing"
import * as fc from "fast-check"

import {
  DispatchFailed,
  ElectionGate,
  makeSnapshot,
  MigrationDispatcher,
  Overrides,
  Placement,
  Planner,
  planShards,
  Rebalancer
} from "../../src/index.ts"
import {
  carryOutDrop,
  carryOutMove,
  checkLastPlan,
  checkWave,
  demand,
  hasPlainHome,
  isGone,
  isLeaving,
  replicasAfter
} from "./followPlans.ts"

const intervalMillis = 10_000
/** Longer than a shard rests after a move. */
const quietSweeps = 13
const sweepsMax = 600
/** A shard may have to wait out a backoff for each failing node before it tries a working one. */
const stalledSweepsMax = 120

/** A sweep yields between its phases. */
const settle = Effect.repeat(Effect.yieldNow, { times: 12 })

const few = fc.integer({ min: 1, max: 4 })

/** Every documented way in which a call of the dispatcher can fail. */
const failures = ["fails", "throws", "throws at once", "withdrawn", "own backoff"]

export const stepKinds = ["leader", "replica", "add", "drop"]

const kindOf = ({ from, kind }) => (kind === "replica" && from === undefined ? "add" : kind)

export const anyScenario = fc.record({
  options: fc.record(
    { maxMovesTotal: few, maxMovesPending: few, maxMovesPerGroup: few },
    { requiredKeys: [], noNullPrototype: true }
  ),
  methods: fc.oneof(
    fc.constant(["addReplica", "dropReplica"]),
    fc.subarray(["addReplica", "dropReplica", "dispatchAll"])
  ),
  readMillis: fc.constantFrom(0, 2000),
  /** One for each step, in turn. Later steps are quick and succeed. */
  fates: fc.array(
    fc.record({
      millis: fc.constantFrom(0, 9000, 25_000, 55_000),
      end: fc.oneof(fc.constant("done"), fc.constantFrom(...failures))
    }),
    { maxLength: 20, size: "max" }
  ),
  /** How the first steps of each kind end, whatever `fates` says. */
  firstEnds: fc.record(
    Object.fromEntries(stepKinds.map((kind) => [kind, fc.array(fc.constantFrom(...failures), { maxLength: 2 })])),
    { noNullPrototype: true }
  ),
  /** If set, every step that does not succeed ends in this way, which must cause no backoff. */
  deferral: fc.constantFrom(undefined, undefined, "withdrawn", "own backoff"),
  /** Every step to these nodes, and of these shards, fails until all else is placed. */
  failing: fc.option(
    fc.record({
      nodes: fc.array(fc.nat(7), { maxLength: 2 }),
      shards: fc.array(fc.nat(13), { maxLength: 3 })
    }),
    { nil: undefined, freq: 2 }
  ),
  /** After a move, a shard's loads start at zero, and take this many readings to catch up. */
  lagReadings: fc.constantFrom(0, 0, 3, 12),
  /** One for each interval. */
  events: fc.array(
    fc.record({
      kind: fc.constantFrom("none", "bad read", "new leader", "drain", "undrain", "pause", "resume"),
      node: fc.nat(7)
    }),
    { maxLength: 12, size: "max" }
  )
})

const copyOf = (cluster) => ({ ...cluster, shards: cluster.shards.map((shard) => ({ ...shard })) })

/** A shard that a draining node leads, and that nothing keeps from its handover; -1 for none. */
const findHandover = ({ batched, cluster, misses, running }) => {
  const { nodes, pending, pins = [], shards } = cluster
  const others = [...running, ...batched, ...pending]
  // Limits, backoffs and the turns of handovers are reasons to wait.
  if (nodes.some(({ limit }) => limit !== undefined) || misses.length > new Set(misses).size) return -1
  if (others.some(({ kind }) => kind === "leader") || pending.length > 0) return -1
  const conditions = new Map(nodes.map(({ condition = "active", id }) => [id, condition]))
  return shards.findIndex(
    ({ replicas: [leader, ...followers], wanted = followers.length + 1 }, shard) =>
      conditions.get(leader) === "draining" &&
      followers.length > 0 &&
      followers.length + 1 === wanted &&
      followers.every((id) => conditions.get(id) === "active") &&
      ![...others, ...pins].some((other) => other.shard === shard)
  )
}

const makeWorld = (input, settings, scenario, ends) => {
  const { deferral, failing, fates, firstEnds = {}, lagReadings = 0, methods, options, readMillis } = scenario
  const world = {
    cluster: copyOf({ pending: [], ...input }),
    running: new Set(),
    /** The moves of each `dispatchAll` that has not returned. To the loop they all run, even those that have ended. */
    batched: new Set(),
    broken: [],
    steps: 0,
    stepsByKind: Object.fromEntries(stepKinds.map((kind) => [kind, 0])),
    /** The shard of each step that has not succeeded. */
    misses: [],
    hasJustThrown: false,
    /** By shard: when a copy started, although the shard's handover could have. */
    overtaken: new Map(),
    /** When a step last ended that had held up a handover. */
    handoverMayWaitAtMillis: -Infinity,
    successes: 0,
    failingNodes: failing?.nodes.map((node) => `n${node % input.nodes.length}`) ?? [],
    failingShards: failing?.shards.map((shard) => shard % input.shards.length) ?? [],
    /** Readings since its move, by shard. */
    lags: new Map(),
    /** Held while a plan is being made. A long search runs in a thread, which the test's clock does not wait for. */
    planning: Semaphore.makeUnsafe(1),
    isPaused: false,
    isReadBad: false
  }
  const { cluster, running } = world

  const checkStart = (step, nowMillis) => {
    const others = [...running, ...cluster.pending]
    demand(!others.some(({ shard }) => shard === step.shard), () => `shard ${step.shard} is moving already`)
    demand(!world.isPaused || isLeaving(cluster, step.from ?? step.node ?? step.to), () => "a step starts in a pause")
    for (const limit of ["maxMovesTotal", "maxMovesPending"])
      demand(others.length < (options[limit] ?? Infinity), () => `${limit} is exceeded`)
    if (step.kind === "drop") return carryOutDrop(copyOf(cluster), step, 0)
    const moves = others.filter(({ kind }) => kind !== "drop")
    demand(moves.length < (settings.maxMoves ?? Infinity), () => "maxMoves is exceeded")
    for (const end of step.from === undefined || isGone(cluster, step.from) ? ["to"] : ["from", "to"])
      demand(
        moves.filter(({ kind = "replica", ...move }) => kind === step.kind && move[end] === step[end]).length <
          (settings.movesPerNode ?? 256),
        () => `too many moves ${end} ${step[end]}`
      )
    // A sweep does not know of the steps that have ended while it was reading.
    const isInformed = nowMillis - readMillis > world.handoverMayWaitAtMillis && !world.hasJustThrown
    if (isInformed && kindOf(step) === "replica" && isLeaving(cluster, step.from))
      world.overtaken.set(findHandover(world), nowMillis)
    // Only a later handover shows that the loop wanted one.
    demand(
      step.kind !== "leader" ||
        !isLeaving(cluster, step.from) ||
        (world.overtaken.get(step.shard) ?? Infinity) >= nowMillis,
      () => `a copy has started before the handover of shard ${step.shard}`
    )
    world.overtaken.delete(step.shard)
    checkWave({ ...cluster, pending: moves }, [step], settings)
    return carryOutMove(copyOf(cluster), step)
  }
  const finish = (step) => {
    const shard = cluster.shards[step.shard]
    shard.replicas =
      step.kind === "drop" ? shard.replicas.filter((id) => id !== step.node) : replicasAfter(cluster, step)
  }
  const nextFate = (kind) => {
    const { end: inTurn, millis } = fates[world.steps] ?? { end: "done", millis: 100 }
    const end = firstEnds[kind]?.[world.stepsByKind[kind]] ?? inTurn
    return { end: end === "done" ? end : (deferral ?? end), millis }
  }
  const countStep = (kind) => {
    world.steps++
    world.stepsByKind[kind]++
  }
  const throwIfFated = (kind, steps) => {
    if (nextFate(kind).end !== "throws at once") return
    countStep(kind)
    world.hasJustThrown = true
    world.misses.push(...steps.map(({ shard }) => shard))
    throw new Error("no")
  }
  const noteEnd = ({ kind, shard, to }) =>
    Effect.map(Clock.currentTimeMillis, (nowMillis) => {
      if (kind === "leader" || isLeaving(cluster, cluster.shards[shard].replicas[0] ?? to))
        world.handoverMayWaitAtMillis = nowMillis
    })
  const take = (step, move, plainFailure = new DispatchFailed({ move, detail: "no" })) => {
    throwIfFated(kindOf(step), [step])
    return Effect.gen(function* () {
      // The loop would catch a throw.
      yield* Effect.catchDefect(
        Effect.map(Clock.currentTimeMillis, (nowMillis) => checkStart(step, nowMillis)),
        (error) => Effect.sync(() => world.broken.push(error))
      )
      running.add(step)
      const fate = nextFate(kindOf(step))
      countStep(kindOf(step))
      yield* Effect.sleep(fate.millis)
      const isFailing = world.failingNodes.includes(step.to) || world.failingShards.includes(step.shard)
      const end = fate.end === "done" && isFailing ? (deferral ?? "fails") : fate.end
      yield* noteEnd(step)
      ends.add(`${kindOf(step)} ${end}`)
      if (end !== "done") world.misses.push(step.shard)
      if (end.startsWith("throws")) return yield* Effect.die(plainFailure)
      if (end === "fails") return yield* Effect.fail(plainFailure)
      if (end !== "done")
        return yield* new DispatchFailed({
          move,
          detail: end,
          isWithdrawn: end === "withdrawn",
          hasOwnBackoff: end === "own backoff"
        })
      world.successes++
      if (step.kind !== "drop") world.lags.set(step.shard, 0)
      return finish(step)
    }).pipe(Effect.ensuring(Effect.sync(() => running.delete(step))))
  }

  const dispatch = (move) => {
    if (!["leader", "replica"].includes(move.kind) || !move.source || !move.target)
      world.broken.push(new Error("dispatch got a step that is no move"))
    return take({ ...move, from: move.source, to: move.target }, move)
  }
  const change = (step, node) =>
    take(step, { shard: step.shard, group: step.shard, source: node, target: node }, new Error("no"))
  const optional = {
    addReplica: ({ node, shard }) => change({ kind: "replica", shard, to: node }, node),
    dropReplica: (drop) => change(drop, drop.node),
    dispatchAll: (moves) => {
      throwIfFated(moves[0].kind, moves)
      for (const move of moves) world.batched.add(move)
      const release = Effect.forEach(moves, (move) => {
        world.batched.delete(move)
        return noteEnd({ ...move, to: move.target })
      })
      return Effect.forEach(
        moves,
        (move) => Effect.match(dispatch(move), { onSuccess: () => [], onFailure: (failure) => [failure] }),
        { concurrency: "unbounded" }
      ).pipe(
        Effect.map((failed) => failed.flat()),
        Effect.ensuring(release)
      )
    }
  }
  const reported = (shard, index) => {
    const readings = world.lags.get(index) ?? lagReadings
    if (readings >= lagReadings) return shard
    world.lags.set(index, readings + 1)
    const lagging = (loads) => loads?.map((load) => (load * readings) / lagReadings)
    return { ...shard, load: lagging(shard.load), followerLoad: lagging(shard.followerLoad) }
  }
  // The reading knows nothing of operators' drains, and is out of date when it arrives.
  const read = Effect.sync(() => {
    world.hasJustThrown = false
    demand(!world.isReadBad, () => "a metric is missing")
    return makeSnapshot({ ...cluster, nodes: input.nodes, shards: cluster.shards.map(reported) })
  }).pipe(Effect.tap(Effect.sleep(readMillis)))
  const holdingPermit = (planner: Planner["Service"]) =>
    Planner.of({ plan: (snapshot) => world.planning.withPermit(planner.plan(snapshot)) })
  const layer = Layer.provide(Rebalancer.layerPlacement({ ...options, interval: intervalMillis, history: 1 }), [
    Layer.succeed(Placement, { read }),
    Layer.succeed(MigrationDispatcher, {
      dispatch,
      ...Object.fromEntries(methods.map((name) => [name, optional[name]]))
    }),
    Layer.provide(Layer.effect(Planner, Effect.map(Effect.service(Planner), holdingPermit)), Planner.layer(settings)),
    ElectionGate.layerAlwaysReady
  ])
  return Object.assign(world, { finish, layer })
}

const checkEnd = (cluster, settings, { methods, options }, { reason }) => {
  const without = ["add", "drop"].flatMap((step) => (methods.includes(`${step}Replica`) ? [] : [`${step}s`]))
  const isUndone = cluster.shards.some(
    ({ replicas: { length }, wanted = Math.max(1, length) }) =>
      length !== wanted && without.includes(length < wanted ? "adds" : "drops")
  )
  // After so few readings, the loop's planner still takes up to 5 % of a load for noise.
  const start = (1 + (settings.start ?? 0.1)) * 1.05 - 1
  const movesAtOnce = Math.min(options.maxMovesTotal ?? 256, options.maxMovesPending ?? 256)
  const snapshot = { ...makeSnapshot(cluster), movesAtOnce, ...(isUndone && { without }) }
  const exact = planShards(snapshot, settings)
  const plan = exact.rest === undefined ? planShards(snapshot, { ...settings, start }) : exact
  const [next] = [...(plan.drops ?? []), ...plan.moves]
  demand(next === undefined, () => `the loop rests, but the planner goes on with ${JSON.stringify(next)}`)
  if (isUndone) demand(/cannot (add|drop)/.test(reason.detail), () => "the loop hides what it left undone")
  else checkLastPlan(cluster, { ...plan, rest: reason })
}

/** A shard that needs a repair which no failing node or shard stands in the way of; -1 for none. */
const findPlaceable = ({ cluster, failingNodes, failingShards }, { methods }) => {
  const nodes = cluster.nodes.map((node) => (failingNodes.includes(node.id) ? { ...node, condition: "suspect" } : node))
  return cluster.shards.findIndex(({ replicas, wanted = Math.max(1, replicas.length) }, shard) => {
    if (failingShards.includes(shard)) return false
    if (replicas.length > wanted) return methods.includes("dropReplica")
    const needsHome =
      replicas.some((id) => isLeaving(cluster, id)) || (replicas.length < wanted && methods.includes("addReplica"))
    return needsHome && hasPlainHome({ ...cluster, nodes }, shard)
  })
}

/** Sweeps until the loop has placed all that the failing nodes and shards allow. */
const awaitPlaceable = (world, scenario, wait) =>
  Effect.gen(function* () {
    for (let stalled = 0, sweeps = 0; findPlaceable(world, scenario) >= 0; sweeps++) {
      demand(
        stalled < stalledSweepsMax && sweeps < sweepsMax,
        () => `shard ${findPlaceable(world, scenario)} could be placed, but is not`
      )
      const { successes } = world
      yield* wait
      stalled = world.successes === successes && world.steps > scenario.fates.length ? stalled + 1 : 0
    }
  })

/**
 * Two nodes take turns at leading. After the last event, the loop must place what it can. Then all failures end, and it
 * runs until it rests. `ends` collects the kinds of steps with the ways in which they ended.
 */
export const followLoop = (input, settings, scenario, ends = new Set<string>()) =>
  Effect.gen(function* () {
    const world = makeWorld(input, settings, scenario, ends)
    const { cluster } = world
    const overrides = yield* Overrides
    const start = Effect.flatMap(Layer.build(Layer.fresh(world.layer)), (built) =>
      Effect.provide(Effect.service(Rebalancer), built)
    )
    let leader = yield* start
    let standby = yield* start
    let loop = yield* Effect.forkChild(leader.run())
    const wait = Effect.gen(function* () {
      yield* Effect.andThen(TestClock.adjust(intervalMillis), settle)
      while (Option.isNone(yield* world.planning.withPermitsIfAvailable(1)(Effect.void)))
        yield* Effect.andThen(world.planning.withPermit(Effect.void), settle)
      demand(world.broken.length === 0, () => world.broken[0].message)
      const backoff = (yield* leader.lastDecided)?.snapshot.backoff
      demand(
        !scenario.deferral || backoff === undefined,
        () => `a step that ended as "${scenario.deferral}" caused a backoff`
      )
    })

    for (const { kind, node } of [...scenario.events, { kind: "resume", node: 0 }]) {
      yield* wait
      world.isReadBad = kind === "bad read"
      if (kind === "new leader") {
        yield* Fiber.interrupt(loop)
        demand(world.running.size === 0, () => "a former leader's step is still running")
        // A new leader cannot know the loads from before a move.
        world.lags.clear()
        ;[leader, standby] = [standby, leader]
        loop = yield* Effect.forkChild(leader.run())
      }
      if (!["drain", "undrain", "pause", "resume"].includes(kind)) continue
      const untilMillis = (yield* Clock.currentTimeMillis) + 1e9
      const { drained, paused } = yield* overrides.decide({
        _tag: kind,
        node: `n${node % input.nodes.length}`,
        untilMillis
      })
      world.isPaused = paused !== null
      cluster.nodes = input.nodes.map((one) =>
        drained.includes(one.id) && !isLeaving(input, one.id) ? { ...one, condition: "draining" } : one
      )
    }
    cluster.pending.forEach(world.finish)
    cluster.pending = []
    yield* awaitPlaceable(world, scenario, wait)
    world.failingNodes = world.failingShards = []
    for (let quiet = 0, sweeps = 0; quiet < quietSweeps; sweeps++) {
      demand(sweeps < sweepsMax, () => `${sweepsMax} sweeps have not come to an end`)
      const { steps } = world
      yield* wait
      const isBackingOff = (yield* leader.lastDecided)?.snapshot.backoff !== undefined
      quiet = world.steps === steps && world.running.size === 0 && !isBackingOff ? quiet + 1 : 0
    }
    demand(loop.pollUnsafe() === undefined, () => "the loop has ended")
    const { action } = (yield* leader.recent).at(-1)
    checkEnd(cluster, settings, scenario, action)
    return action
  }).pipe(
    Effect.scoped,
    Effect.withTracerEnabled(false),
    Effect.provide([Overrides.layerMemory, TestClock.layer(), Logger.layer([])]),
    (run) => Effect.runPromise(run as Effect.Effect<{ _tag: string }>)
  )
