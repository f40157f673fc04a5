import type { MembersView, Newcomer } from "@coterie/election"
import { listed } from "@coterie/election/rules"
import type { HostedReplica, HostOrder, ReplicaStep } from "@coterie/rebalancer/replicas"
import { Effect } from "effect"

/**
 * The agent that reads a group also helps to start its new replica. It supplies the command, waits while the replica opens its data, and checks the
 * replica's settings.
 */
import type { HostCommand, StepRequest } from "../model/nodeCalls.ts"
import { blockingDifferences, withFlags } from "../node/core/settings.ts"

type Facts = StepRequest["facts"]

const newcomerOf = ({ name, peerAddress, url }: HostedReplica): Newcomer => ({
  name,
  peerAddress,
  clientAddress: url.replace(/^\w+:\/\//, "").replace(/\/$/, "")
})

/** Agents of earlier releases run `command`. They cannot fall back if the engine refuses a flag, so it has only the basic ones. */
export const commandFor = Effect.fnUntraced(function* (
  order: HostOrder,
  { replicas }: Facts,
  view: MembersView
): Effect.fn.Return<Pick<HostCommand, "command" | "launch">> {
  const replica = replicas.find(({ name }) => name === order.name)
  if (order._tag !== "Start" || replica === undefined) return { command: [] }
  const newcomer = newcomerOf(replica)
  if (view.replicaCommand === undefined) return { command: view.startCommand(newcomer, order.role).command }
  const launch = yield* view.replicaCommand(newcomer, order.role)
  const basic = { flags: launch.flags?.filter(({ kind }) => kind === "basic"), refused: [] }
  // An admitted learner gets its name only once it has run. A node that joins by itself may refuse a flag after its join.
  const { joinsAs, members } = view.reading
  const hasRun = joinsAs === "learner" && members.some(({ name }) => name === order.name)
  return { command: withFlags(launch.command, basic, order.role), launch: { ...launch, hasRun } }
})

/** Opening takes longer the more data a replica has, and a restart would only begin it again. `giveUpAfter` ends the wait. */
export const unlessOpening = Effect.fnUntraced(function* (
  step: ReplicaStep,
  { intents, replicas }: Facts,
  view: MembersView
): Effect.fn.Return<ReplicaStep> {
  if (step._tag !== "Host" || step.order._tag !== "Start") return step
  const { name, role } = step.order
  const replica = replicas.find((one) => one.name === name && one.isRunning)
  if (replica === undefined || !intents.some((one) => one.name === name && one.stage === role)) return step
  const isOpen = yield* view.isOpen?.(newcomerOf(replica)) ?? Effect.succeed(false)
  return isOpen ? step : { _tag: "Wait", summary: `waiting for ${name} to open its data` }
})

/** Refuses a vote for a learner whose settings differ. `differing` comes from the diagnosis. */
export const unlessDiffering = (
  step: ReplicaStep,
  { replicas }: Facts,
  { reading }: MembersView,
  differing: ReadonlyMap<string, ReadonlyArray<string>>
): ReplicaStep => {
  const isVoteFor = ({ id, name }: { readonly id: string; readonly name: string }) =>
    step._tag === "Host"
      ? step.order._tag === "StopLearner" && step.order.name === name
      : step._tag === "Change" && step.change._tag === "Promote" && step.change.member === id
  const { name } = reading.members.find(isVoteFor) ?? {}
  if (name === undefined) return step
  const { settings } = replicas.find((replica) => replica.name === name) ?? {}
  const names = blockingDifferences(differing.get(name) ?? [], settings)
  return names.length === 0
    ? step
    : {
        _tag: "Blocked",
        summary: `${name} gets no vote, because it differs from the voters in ${listed(names)}; give its host the voters' settings`
      }
}
