/** Does to the node processes what a visitor of the demo asks for. */
import { join } from "node:path"

import { Effect, FileSystem, Semaphore } from "effect"

import type { DemoEvent, DemoState, Fault } from "../core/demoState.ts"
import { linksOf } from "../core/faults.ts"
import type { Latencies } from "../core/latencies.ts"
import type { NodeFleet } from "./nodeFleet.ts"

interface FaultTargets {
  readonly fleet: NodeFleet
  readonly latencies: Latencies
  readonly stateFolder: string
  readonly state: Effect.Effect<DemoState>
  readonly record: (event: DemoEvent) => Effect.Effect<void>
  /** Starts a dead node again. */
  readonly revive: (node: string) => Effect.Effect<void>
}

/** Returns what begins or ends a fault. Calls run one at a time, and repeating one changes nothing. */
export const makeSetFault = Effect.fnUntraced(function* (targets: FaultTargets) {
  const { fleet, latencies, record, revive, state, stateFolder } = targets
  const files = yield* FileSystem.FileSystem
  const lock = yield* Semaphore.make(1)
  const busyShards = new Map<string, ReadonlyArray<number>>()

  const tellConditions = Effect.flatMap(state, ({ nodes }) =>
    Effect.forEach(nodes, ({ id }) =>
      fleet.tell(id, {
        _tag: "Conditions",
        ...linksOf(id, latencies, nodes),
        busyShards: [...busyShards.values()].flat()
      })
    )
  )

  const set = Effect.fnUntraced(function* (id: string, fault: Exclude<Fault, "killed">, isOn: boolean) {
    const node = (yield* state).nodes.find((known) => known.id === id)
    if (node === undefined || node.faults.includes(fault) === isOn) return
    if (fault === "stopped") {
      if (isOn && node.phase !== "running") return
      const file = join(stateFolder, `${id}.stopped`)
      yield* Effect.orDie(isOn ? files.writeFileString(file, "") : files.remove(file))
      if (isOn) yield* fleet.tell(id, { _tag: "Freeze", file })
    }
    if (fault === "busy") busyShards.set(id, isOn ? (node.status?.shards ?? []) : [])
    const others = node.faults.filter((other) => other !== fault)
    yield* record({ _tag: "Hurt", node: id, faults: isOn ? [...others, fault] : others })
  })

  return Effect.fnUntraced(function* (node: string, fault: Fault, isOn: boolean) {
    if (fault !== "killed") yield* set(node, fault, isOn)
    else yield* isOn ? Effect.andThen(fleet.kill(node), set(node, "stopped", false)) : revive(node)
    yield* tellConditions
  }, Semaphore.withPermit(lock))
})
