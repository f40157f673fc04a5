/**
 * The failovers and changes of primary that let a cluster survive the loss of any one host or zone.
 *
 * One plan cures all hosts and zones together, so that the command for one of them does not expose another.
 */
import type { EngineMember, EngineReading } from "@coterie/election"
import { quorumSize } from "@coterie/election/rules"

import type { Rearrange } from "../../../core/sharedFacts.ts"
import { type FailureDomain, placeOf } from "../../../core/survival.ts"
import { type Client, clientFor, clusterCommand, serverCommand } from "../../driver/core/valkeyCommands.ts"

/** For each shard, the servers that may lead it, with its primary first. */
export type Layout = ReadonlyArray<ReadonlyArray<EngineMember>>

/** A replica takes over from `primary`, or follows it; in a swap, `other` then follows the replica's former primary. */
interface Step {
  readonly replica: EngineMember
  readonly primary: EngineMember
  readonly other?: { readonly replica: EngineMember; readonly primary: EngineMember }
  readonly after: Layout
}

/** Steps that a plan has at most, and steps that are tried with a failover after them. */
const stepsMax = 12
const lookaheadMax = 100

/** Gives commands only while every copy is current: each of them costs a shard a copy or its primary for a moment. */
export const rearrange: Rearrange = (reading, exposed, { kind, name }) => {
  const shards = reading.groups.filter(({ rule }) => rule === "promotion")
  if (shards.some(({ copies }) => copies.some(({ state }) => state !== "current")))
    return { remedy: "once all servers are in sync, this finding names the commands that spread them" }
  const byName = new Map(reading.members.map((member) => [member.name, member]))
  const layout = shards.map(({ copies }) =>
    copies.filter(({ canLead }) => canLead).flatMap(({ member }) => byName.get(member) ?? [])
  )
  const movable = reading.members.filter((member) => shards[0]?.candidates?.includes(member.name) !== false)
  const steps = plan(layout, new Set(movable))
  const after = steps.at(-1)?.after ?? layout
  const isWithin = (member: EngineMember | undefined) => member !== undefined && placeOf(kind, member) === name
  const isCured = exposed.every((group) =>
    group.rule === "vote"
      ? after.filter(([primary]) => !isWithin(primary)).length >= quorumSize(after.length)
      : after[shards.findIndex((shard) => shard.name === group.name)]?.every(isWithin) === false
  )
  if (steps.length === 0 || !isCured)
    return { remedy: `add replicas in another ${kind}, and promote some of them with CLUSTER FAILOVER` }
  return { remedy: describe(steps), command: commandsFor(reading, steps) }
}

/** Lowers the risk step by step, until none is left or no step helps. */
const plan = (first: Layout, movable: ReadonlySet<EngineMember>): ReadonlyArray<Step> => {
  const riskOf = riskFor(first)
  /** The first step that lowers the risk, or else the first that lets a failover lower it. */
  const improve = (layout: Layout, risk: number): ReadonlyArray<Step> => {
    const neutral: Array<Step> = []
    for (const step of stepsFrom(layout, movable)) {
      const left = riskOf(step.after)
      if (left < risk) return [step]
      if (left === risk && neutral.length < lookaheadMax) neutral.push(step)
    }
    for (const step of neutral) {
      const second = failovers(step.after, movable).find(({ after }) => riskOf(after) < risk)
      if (second !== undefined) return [step, second]
    }
    return []
  }
  const from = (layout: Layout, left: number): ReadonlyArray<Step> => {
    const steps = left > 0 && riskOf(layout) > 0 ? improve(layout, riskOf(layout)) : []
    const last = steps.at(-1)
    return last === undefined ? [] : [...steps, ...from(last.after, left - steps.length)]
  }
  return from(first, stepsMax)
}

/**
 * How many primaries a host or zone may hold so that the others keep a majority; no limit where there are too few
 * places for that.
 */
export const primariesMax = (layout: Layout, kind: FailureDomain["kind"]): number => {
  const spare = layout.length - quorumSize(layout.length)
  const room = sum(sizesBy((member) => placeOf(kind, member), layout.flat()).map((size) => Math.min(size, spare)))
  return room >= layout.length ? spare : Infinity
}

/** Counts the shards whose servers share a place, and the primaries too many in each place. */
const riskFor = (first: Layout) => {
  const risks = (["host", "zone"] as const).map((kind) => {
    const places = new Map(first.flat().map((member) => [member, placeOf(kind, member)]))
    const sizes = (members: ReadonlyArray<EngineMember>) => sizesBy((member) => places.get(member), members)
    const limit = primariesMax(first, kind)
    const hasSeveral = sizes(first.flat()).length > 1
    return (layout: Layout) =>
      (hasSeveral ? layout.filter((shard) => shard.length > 1 && sizes(shard)[0] === shard.length).length : 0) +
      sum(sizes(layout.flatMap((shard) => shard.slice(0, 1))).map((size) => Math.max(0, size - limit)))
  })
  return (layout: Layout): number => sum(risks.map((risk) => risk(layout)))
}

const sizesBy = (place: (member: EngineMember) => string | undefined, members: ReadonlyArray<EngineMember>) =>
  [...Map.groupBy(members, place)].flatMap(([name, { length }]) => (name === undefined ? [] : [length]))

const sum = (numbers: ReadonlyArray<number>): number => numbers.reduce((total, number) => total + number, 0)

const replicasIn = (layout: Layout, movable: ReadonlySet<EngineMember>) =>
  layout.flatMap(([primary, ...replicas], index) =>
    primary === undefined
      ? []
      : replicas
          .filter((replica) => movable.has(replica))
          .map((replica) => ({
            index,
            primary,
            replica,
            others: replicas.filter((other) => other !== replica)
          }))
  )

const failovers = (layout: Layout, movable: ReadonlySet<EngineMember>) =>
  replicasIn(layout, movable).map(({ index, others, primary, replica }): Step => ({
    replica,
    primary,
    after: layout.with(index, [replica, primary, ...others])
  }))

/** The cheapest first: a failover copies no data. A swap keeps the number of replicas of both shards. */
function* stepsFrom(layout: Layout, movable: ReadonlySet<EngineMember>): Generator<Step, undefined> {
  yield* failovers(layout, movable)
  const replicas = replicasIn(layout, movable)
  for (const [position, a] of replicas.entries())
    for (const b of replicas.slice(position + 1).filter(({ index }) => index !== a.index)) {
      // A replica beside its own primary protects the least, so it leaves first.
      const [one, two] = isBesidePrimary(b) ? [b, a] : [a, b]
      yield {
        replica: one.replica,
        primary: two.primary,
        other: { replica: two.replica, primary: one.primary },
        after: layout
          .with(a.index, [a.primary, b.replica, ...a.others])
          .with(b.index, [b.primary, a.replica, ...b.others])
      }
    }
}

const isBesidePrimary = ({ primary, replica }: Pick<Step, "primary" | "replica">): boolean =>
  (["host", "zone"] as const).some(
    (kind) => placeOf(kind, primary) !== undefined && placeOf(kind, primary) === placeOf(kind, replica)
  )

const describe = (steps: ReadonlyArray<Step>): string =>
  steps
    .map(({ other, primary, replica }) =>
      other === undefined
        ? `promote ${replica.name}`
        : `have ${replica.name} follow ${primary.name} and, once it is in sync, ${other.replica.name} follow ${other.primary.name} (the first command is repeated, in case the cluster has moved that replica back)`
    )
    .join(", then ")

const commandsFor = ({ members }: EngineReading, steps: ReadonlyArray<Step>): string => {
  const client = clientFor(members.find(({ version }) => version !== undefined)?.version)
  return steps.flatMap((step) => commandsOf(client, step, steps.length)).join(" && ")
}

const at = ({ address, name }: EngineMember) => ({ address: address ?? name })

const commandsOf = (client: Client, { other, primary, replica }: Step, count: number): ReadonlyArray<string> => {
  const isInSync = (server: EngineMember) =>
    `${serverCommand(client, at(server), "INFO replication")} | grep -q link_status:up`
  const waitFor = (server: EngineMember) => `until ${isInSync(server)}; do sleep 1; done`
  // Without -e, the client ends with 0 after a refusal, and the next step would take a shard's last replica away.
  const follow = (server: EngineMember, { aliases = [] }: EngineMember) =>
    clusterCommand(client, at(server), `REPLICATE ${aliases[0]}`).replace(client, `${client} -e`)
  if (other === undefined) {
    const failover = clusterCommand(client, at(replica), "FAILOVER")
    // Primaries refuse their votes until they have heard of the step before.
    return [count === 1 ? failover : `until ${isInSync(primary)}; do ${failover}; sleep 2; done`]
  }
  return [
    follow(replica, primary),
    waitFor(replica),
    follow(other.replica, other.primary),
    // While its former shard had no replica, the cluster may have sent the first one back there.
    follow(replica, primary),
    waitFor(replica),
    waitFor(other.replica)
  ]
}
