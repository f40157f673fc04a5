/** Marks the replicas that the host reports as damaged, and inspects a local group whenever its data is in doubt. */
import type { EngineReading } from "@coterie/election"
import { Effect, FiberMap, Semaphore } from "effect"

import { markKey, markOf } from "../model/core/marks.ts"
import type { Named } from "../model/core/Named.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { isComplete } from "./core/judgeData.ts"
import type { InspectingNode } from "./Inspector.ts"

/**
 * A comparison needs all voters and a pause between two writes, so it is repeated, at growing intervals. These attempts
 * take about an hour.
 */
const attemptsMax = 28
const pauseMillisMax = 300_000

/** The host keeps reporting its evidence after an operator has cleared the mark, so each piece counts once. */
export const markReported = Effect.fnUntraced(function* (
  { inspector, marks }: InspectingNode,
  damaged: ReadonlyArray<Named & { readonly reason: string }> = []
) {
  for (const one of damaged)
    if (marks.current().get(markKey(one, "damaged"))?.reason !== one.reason) yield* inspector.mark(one, undefined)
})

/** Runs until the scope closes. Returns the function that must see the agent's other readings. */
export const watchDamage = Effect.fnUntraced(function* (node: InspectingNode, { observed, symptoms }: NodeCalls) {
  const { host, inspector, marks, settings } = node
  if (!host.canFound || node.engine.session().inspect === undefined) return () => Effect.void
  const cases = yield* FiberMap.make<string>()
  const turn = yield* Semaphore.make(2)
  const own = () => observed().filter(({ spec }) => spec !== undefined)
  const hasFinding = (one: Named) =>
    !markOf(marks.current(), one) &&
    (["differs", "diskFull"] as const).some((kind) => markOf(marks.current(), one, kind))
  /**
   * Goes on until one inspection is complete, and for as long as a local replica has a finding that a comparison could
   * end.
   */
  const compare = Effect.fnUntraced(function* (group: string) {
    const replicas = () => own().filter((one) => one.group === group)
    for (let attempt = 0; replicas().length > 0; attempt++) {
      yield* Effect.sleep(Math.min(pauseMillisMax, 1000 * 1.4 ** attempt))
      const reading = yield* Effect.orElseSucceed(turn.withPermit(inspector.inspect(group)), () => undefined)
      const isDone = attempt >= attemptsMax || (reading !== undefined && isComplete(reading, group, marks.current()))
      if (isDone && !replicas().some(hasFinding)) return
    }
  })
  const open = (replicas: ReadonlyArray<Named>, onlyIfMissing = true) =>
    Effect.forEach(replicas, ({ group }) => FiberMap.run(cases, group, compare(group), { onlyIfMissing }), {
      discard: true
    })
  let timesFull = 0
  const followDisk = Effect.gen(function* () {
    const { damaged, timesFull: now } = symptoms.disk()
    yield* markReported(node, damaged)
    if (now !== timesFull) yield* open(own(), false)
    timesFull = now
  })
  const followMarks = Effect.gen(function* () {
    if (marks.current().size > 0) yield* Effect.andThen(marks.share, open(own().filter(hasFinding)))
  })
  if (host.diskFaults !== undefined) yield* Effect.forkScoped(Effect.forever(Effect.delay(followDisk, "1 second")))
  yield* Effect.forkScoped(Effect.forever(Effect.suspend(() => Effect.delay(followMarks, settings().interval))))
  return ({ findings, groups }: EngineReading) => {
    const accused = new Set(findings.flatMap(({ evidence, members }) => (evidence === undefined ? [] : members)))
    const concerned = groups.filter(({ copies }) => copies.some(({ member }) => accused.has(member)))
    return concerned.length === 0
      ? Effect.void
      : open(own().filter(({ group }) => concerned.some(({ name }) => name === group)))
  }
})
