/** Inspects a local group when there is a reason: the disk has been full, or another reading has shown a fault in its data. */
import type { EngineReading } from "@coterie/election"
import { Effect, FiberMap, Semaphore } from "effect"

import { markOf } from "../model/core/marks.ts"
import { isSame, keyOf, type Named } from "../model/core/membershipRecord.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { judgeData } from "./core/judgeData.ts"
import type { InspectingNode } from "./Inspector.ts"

/** A comparison needs a pause between two writes, so it is repeated, at growing intervals. These attempts take about an hour. */
const [attemptsMax, pauseMillisMax] = [28, 300_000]

/** Runs until the scope closes. Returns the function that must see the agent's other readings. */
export const watchDamage = Effect.fnUntraced(function* (
  node: InspectingNode,
  { observed, symptoms }: NodeCalls
) {
  const { host, marks, settings } = node
  if (!host.canFound || node.engine.session().inspect === undefined) return () => Effect.void
  const [cases, turn] = [yield* FiberMap.make<string>(), yield* Semaphore.make(2)]
  const own = () => observed().filter(({ spec }) => spec !== undefined)
  const investigate = Effect.fnUntraced(function* (replica: Named) {
    for (let attempt = 0; own().some(isSame(replica)) && !markOf(marks.current(), replica); attempt++) {
      yield* Effect.sleep(Math.min(pauseMillisMax, 1000 * 1.4 ** attempt))
      if (!(yield* turn.withPermit(isAcquitted(node, replica, attempt >= attemptsMax)))) continue
      if (markOf(marks.current(), replica, "diskFull")) yield* setFull(replica, false)
      return
    }
  })
  const setFull = ({ group, name }: Named, isSet: boolean) =>
    marks.change({ group, name, kind: "diskFull", isSet })
  const open = (replica: Named, onlyIfMissing: boolean) =>
    FiberMap.run(cases, keyOf(replica), investigate(replica), { onlyIfMissing })
  let [timesFull, wasFull] = [0, false]
  const followDisk = Effect.gen(function* () {
    const isFull = timesFull !== symptoms.disk().timesFull
    timesFull = symptoms.disk().timesFull
    if (isFull || marks.current().size > 0)
      for (const one of own()) {
        if (isFull && !markOf(marks.current(), one, "diskFull")) yield* setFull(one, true)
        if (markOf(marks.current(), one, "diskFull")) yield* open(one, isFull === wasFull)
      }
    if (isFull && !wasFull) yield* marks.share
    wasFull = isFull
  })
  if (host.diskFaults !== undefined)
    yield* Effect.forkScoped(Effect.forever(Effect.delay(followDisk, "1 second")))
  yield* Effect.forkScoped(
    Effect.forever(Effect.suspend(() => Effect.delay(marks.share, settings().interval)))
  )
  return Effect.fnUntraced(function* ({ findings, groups }: EngineReading) {
    const accused = new Set(
      findings.flatMap(({ evidence, members }) => (evidence === undefined ? [] : members))
    )
    const concerned = groups.filter(({ copies }) => copies.some(({ member }) => accused.has(member)))
    for (const { name } of concerned) for (const one of own()) if (one.group === name) yield* open(one, true)
  })
})

/** Whether the case is closed. A disk that is still full may yet lose the next write. */
const isAcquitted = Effect.fnUntraced(
  function* ({ host, inspector, marks }: InspectingNode, replica: Named, isLastAttempt: boolean) {
    const timesFull = Effect.map(host.diskFaults ?? Effect.undefined, (faults) => faults?.timesFull)
    const before = yield* timesFull
    const reading = inspector.withHealth(yield* inspector.inspect(replica.group))
    const isClean = isLastAttempt
      ? reading.findings.every(({ evidence }) => evidence === undefined)
      : judgeData(reading, replica, marks.current())._tag === "Clean"
    return isClean && before === (yield* Effect.delay(timesFull, "1 second"))
  },
  Effect.orElseSucceed(() => false)
)
