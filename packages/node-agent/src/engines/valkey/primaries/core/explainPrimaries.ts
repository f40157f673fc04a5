/** Where the primaries sit and why, in sentences. */
import type { Finding } from "@coterie/election"
import { listed } from "@coterie/election/rules"

import { judgeFailovers, type Promotion } from "./placePrimaries.ts"
import type { Replica, ShardRoles } from "./shardRoles.ts"

/** What placement wants, and why it does not start. */
export interface Wish {
  readonly wanted: ReadonlyArray<Promotion>
  readonly waitsFor: string | undefined
}

/** The command that carries a failover out by hand. It names the shard by its primary, because slots move. */
const transferCommand = ({ replica, shard }: Promotion): string =>
  `coterie leader ${shard.primary.name} --transfer ${replica.name}`

/** A function that explains one of these shards. `findings` have the commands for copies that share a place, which no failover mends. */
export const shardExplainer = (
  shards: ReadonlyArray<ShardRoles>,
  preferredZone: string | undefined,
  { waitsFor, wanted }: Wish,
  findings: ReadonlyArray<Finding>
) => {
  const { effect, loadAt } = judgeFailovers(shards, preferredZone)
  const aboutReplica = (shard: ShardRoles, replica: Replica): string => {
    const { name, passedOver, unfit } = replica
    const step = wanted.find((promotion) => promotion.replica === replica)
    if (unfit !== undefined) return `replica ${name} cannot take over: it ${unfit}`
    if (step === undefined && passedOver !== undefined)
      return `the agents don't promote replica ${name}: it ${passedOver}`
    if (step === undefined) return `a failover to replica ${name} would ${effect(shard, replica)}`
    const tooNew = passedOver === undefined ? undefined : `it ${passedOver}`
    const hold = step === wanted[0] ? (waitsFor ?? tooNew) : "another failover comes first"
    return `replica ${name} should take over, because ${step.reason}${hold === undefined ? "" : `; ${hold}`}; by hand: ${transferCommand(step)}`
  }
  return (shard: ShardRoles): ReadonlyArray<string> => {
    const { name, primary, replicas } = shard
    const shared = findings.filter(
      ({ code, members }) =>
        code.endsWith(".badLayout") && [primary, ...replicas].every((server) => members.includes(server.name))
    )
    return [
      `${primary.name} is the primary of shard ${name}; its ${listed(loadAt(primary)) || "host is unknown"}`,
      ...(replicas.length === 0 ? ["the shard has no replica"] : []),
      ...replicas.map((replica) => aboutReplica(shard, replica)),
      ...shared.map(
        ({ command, remedy, summary }) =>
          `${summary}; ${remedy}${command === undefined ? "" : `: ${command}`}`
      )
    ]
  }
}

/** For the status: the next failovers, and why the last attempt failed. The sentences stay the same while nothing changes. */
export const placementFindings = (
  wanted: Wish["wanted"],
  mode: "advise" | "act",
  failure: string | undefined
) => {
  const [next] = wanted
  if (next === undefined) return { problems: [], notes: [] }
  const names = wanted.map(({ replica }) => replica.name).join(" and then ")
  const advice = `valkey: ${names} should ${wanted.length === 1 ? "be a primary" : "become primaries"}, because ${next.reason}`
  if (failure !== undefined) return { problems: [`${advice}; but ${failure}`], notes: [] }
  const remedy =
    mode === "act"
      ? `coterie why group ${next.shard.name} says when`
      : `set primaries.mode: act, or run ${wanted.map(transferCommand).join(" && ")}`
  return { problems: [], notes: [`${advice}; ${remedy}`] }
}
