/** Describes plans as text, for operators. */
import type { HotNode, PlannedShardMove, ShardDrop } from "../model/plan.ts"

/** What people call a shard, such as "slot". Default "shard". */
interface Named {
  readonly unit?: string
}

/** Says why a node stays hot, and what would help. */
export const sayHotNode = ({ dimension, node, ratio, reason, unit = "shard" }: HotNode & Named): string => {
  const hot = `${node} stays hot (${dimension} at ${percent(ratio)} of its fair share)`
  switch (reason._tag) {
    case "oneShard":
      return `${hot}: ${unit} ${reason.name ?? reason.shard} alone is ${percent(reason.share)} of a fair share; split its keys`
    case "laterPlan":
      return `${hot}: this plan has reached its limit of moves; the next plan continues`
    case "shardsRest":
      return `${hot}: ${reason.shards} of its ${unit}s are pinned, moving, recently moved, or waiting for a repair`
    case "uncertain":
      return `${hot}: this may be noise, and the next readings will tell`
    case "noBetterHome":
      return `${hot}: moving one of its ${unit}s would gain too little, or break a rule such as a limit or a failure domain`
  }
}

/** Says in one sentence what a move does, and why. */
export const sayMove = (move: PlannedShardMove & Named): string => {
  const { cause, from, kind, name, shard, source, target, to, unit = "shard", wanted } = move
  const subject = `${unit} ${name ?? shard}`
  if (kind === "replica" && from === undefined && wanted !== undefined)
    return `${subject} gets a replica on ${to}: it should have ${wanted}`
  const what =
    kind === "leader"
      ? `${to} takes over the leadership of ${subject} from ${from ?? "no owner"}`
      : `${subject} moves from ${from ?? "no owner"} to ${to}`
  const why = {
    orphaned: "it has no owner",
    dead: `${from} is dead`,
    removed: `${from} is no longer in the cluster`,
    draining: `${from} is draining`,
    pinned: `it is pinned to ${to}`,
    tenant: `its tenant may not be on ${from}, or has too many replicas there`,
    domain: "its replicas shared a failure domain",
    limit: `${from} is over its limit`,
    balance: `${from} falls from ${percent(source?.before ?? 0)} to ${percent(source?.after ?? 0)} of its fair share, ${to} rises to ${percent(target.after)}`
  }
  return `${what}: ${why[cause]}`
}

/** Says in one sentence what a drop does, and why. */
export const sayDrop = ({ name, node, shard, unit = "shard", wanted }: ShardDrop & Named): string =>
  `${unit} ${name ?? shard} drops its replica on ${node}: it should have only ${wanted}`

/** A part of a fair share. */
export const percent = (ratio: number): string =>
  ratio > 0 && ratio < 0.005 ? "less than 1 %" : `${Math.round(ratio * 100)} %`
