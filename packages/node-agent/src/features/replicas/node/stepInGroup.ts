/** One step in one group, at an agent that holds a replica. Reading, choice and change happen in one process, with nothing in between. */
import type { MembersView } from "@coterie/election"
import { type GroupFacts, type HostOrder, nextReplicaStep } from "@coterie/rebalancer/replicas"
import { Effect } from "effect"

import type { StepReply, StepRequest } from "../messages.ts"
import type { LocalNode } from "./localReplicas.ts"

/** Fails with a sentence if the group cannot be read, or the coordinator was deposed. */
export const stepInGroup = Effect.fnUntraced(function* (
  { facts, group, token }: StepRequest,
  { engine, ledger }: LocalNode
): Effect.fn.Return<StepReply, string> {
  const driver = yield* Effect.mapError(engine.members, ({ message }) => message)
  if (driver === undefined) return yield* Effect.fail("its engine cannot change members")
  const view = yield* Effect.mapError(driver.read(group), ({ reason }) => reason.message)
  const { leader, members } = view.reading
  const step = nextReplicaStep(facts, view.reading)
  const reply = {
    reading: { leader: members.find(({ id }) => id === leader)?.name, members },
    kind: step._tag,
    summary: step.summary
  }
  if (token === undefined) return reply
  if (step._tag === "Host")
    return { ...reply, host: { ...step, command: commandFor(step.order, facts, view) } }
  if (step._tag !== "Change") return reply
  const { change } = step
  yield* ledger.admit(token, ({ admitted }) => {
    if (change._tag !== "Admit") return {}
    const { name, peerAddress } = change.newcomer
    return { admitted: [...admitted.filter((one) => one.group !== group), { group, name, peerAddress }] }
  })
  const { _tag: outcome, ...said } = yield* view.send(change)
  return { ...reply, sent: { change: change._tag, outcome, ...said } }
})

const commandFor = (order: HostOrder, { replicas }: GroupFacts, view: MembersView): ReadonlyArray<string> => {
  const replica = replicas.find(({ name }) => name === order.name)
  if (order._tag !== "Start" || replica === undefined) return []
  const clientAddress = replica.url.replace(/^\w+:\/\//, "").replace(/\/$/, "")
  const { name, peerAddress } = replica
  return view.startCommand({ name, peerAddress, clientAddress }, order.role).command
}
