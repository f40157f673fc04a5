/** One step in one group, at an agent that holds a replica. Reading, choice and change happen in one process, with nothing in between. */
import type { MemberChange, MembersReading, MembersView } from "@coterie/election"
import { type GroupFacts, type HostOrder, nextReplicaStep } from "@coterie/rebalancer/replicas"
import { Effect } from "effect"

import type { NamedReading } from "../../../runtime/engines/core/chooseReadings.ts"
import { lastingFault } from "../../../runtime/engines/core/lastingFault.ts"
import type { StepReply, StepRequest } from "../messages.ts"
import type { LocalNode } from "./localReplicas.ts"

/** Fails with a sentence if the group cannot be read, or the coordinator was deposed. */
export const stepInGroup = Effect.fnUntraced(function* (
  { facts, group, token }: StepRequest,
  node: LocalNode,
  readEngines: Effect.Effect<ReadonlyArray<NamedReading>>
): Effect.fn.Return<StepReply, string> {
  const { engine, ledger } = node
  const driver = yield* Effect.mapError(engine.members, ({ message }) => message)
  if (driver === undefined) return yield* Effect.fail("its engine cannot change members")
  const view = yield* Effect.mapError(driver.read(group), ({ reason }) => reason.message)
  const { leader, members } = view.reading
  let step = nextReplicaStep(facts, view.reading)
  // The engine's diagnosis loads the members, so only a handover asks for it.
  if (token !== undefined && step._tag === "Change" && step.change._tag === "TransferLeadership") {
    const mayNotLead = unfitVoters(view.reading, yield* readEngines)
    step = nextReplicaStep({ ...facts, mayNotLead }, view.reading)
  }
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
  const { _tag: outcome, ...said } = yield* change._tag === "TransferLeadership"
    ? handOver(change, view, node)
    : view.send(change)
  return { ...reply, sent: { change: change._tag, outcome, ...said } }
})

const unfitVoters = ({ group, members }: MembersReading, engines: ReadonlyArray<NamedReading>) =>
  members.flatMap(({ name }) => {
    const why = lastingFault(engines, group, name)
    return why === undefined ? [] : [{ name, why }]
  })

/** Tells the other agents the cause, so that the history does not show an election. */
const handOver = Effect.fnUntraced(function* (
  change: Extract<MemberChange, { _tag: "TransferLeadership" }>,
  view: MembersView,
  { observer }: LocalNode
) {
  const { group, members } = view.reading
  const to = members.find(({ id }) => id === change.member)?.name ?? change.member
  const cause = { kind: "replicas", reason: "the old leader's replica is being removed" }
  const end = yield* observer.noteHandOver({ group, to, cause })
  const outcome = yield* view.send(change)
  if (outcome._tag === "NotYet" || outcome._tag === "Refused") yield* end(undefined)
  return outcome
})

const commandFor = (order: HostOrder, { replicas }: GroupFacts, view: MembersView): ReadonlyArray<string> => {
  const replica = replicas.find(({ name }) => name === order.name)
  if (order._tag !== "Start" || replica === undefined) return []
  const clientAddress = replica.url.replace(/^\w+:\/\//, "").replace(/\/$/, "")
  const { name, peerAddress } = replica
  return view.startCommand({ name, peerAddress, clientAddress }, order.role).command
}
