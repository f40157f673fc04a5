/** The changes that the page offers. */
import { formatBytes, listed } from "@coterie/election/rules"

import { groupPhrase } from "../../src/core/groupPhrase.ts"
import type { NodeDrainReport, Workload } from "../../src/features/drain/responses.ts"
import type { GroupTransferReport } from "../../src/features/groups/responses.ts"
import type { BalanceReport } from "../../src/features/rebalancer/responses.ts"
import { leaderOf, nameIn, nameOf } from "../cluster/placement.ts"
import { drainPath, type Group, type Replica, useStore } from "../cluster/readings.ts"
import { ask, counted, duration, millis, Note, sentence, sum, whole } from "../kit.ts"
import type { Change, Outcome, Send } from "./Confirm.tsx"
import { askPin, LostPin, requirePin } from "./pins.tsx"

/** Sends one request, whose success needs no reading. */
const simply =
  (text: string, ...request: Parameters<Send>) =>
  async (send: Send): Promise<Outcome> => {
    await send(...request)
    return { tone: "good", text }
  }

const unpinned = "Let the agents move it again"
const pinned = "Pin it there"

/** Hands a group's leadership to a replica. */
export const handOver = (group: Group, to: Replica, agentsAct: boolean): Change => ({
  title: `Hand ${groupPhrase(group.group, "leadership")} over to node ${nameOf(to)}`,
  verb: "Hand over",
  ...(agentsAct && { choice: { label: "Afterwards", values: [unpinned, pinned] } }),
  preview: async (chosen) => {
    const pin = await askPin(group.group)
    const leader = leaderOf(group)
    const stay = chosen === pinned
    const now = leader?.writeMs
    const then = to.writeMs
    return {
      effects: (
        <>
          <p>
            Node {nameOf(to)} takes over{leader && ` from node ${nameOf(leader)}`}. Writes pause until it leads.
          </p>
          <LeaderChanged shown={group} />
          <LostPin group={group} before={pin} after={stay ? to.id : undefined} />
          {now !== undefined && then !== undefined && (
            <Note tone={then > 1.25 * now + 5 ? "warn" : "info"}>
              A write is expected to take {millis(then)}
              {millis(then) === millis(now) ? ", as it does now" : ` instead of ${millis(now)}`}.
            </Note>
          )}
        </>
      ),
      command: ["leader", group.group, "--transfer", to.id, ...(stay ? ["--stay"] : [])],
      carryOut: async (send) => {
        await requirePin(group, pin)
        const path = `v1/groups/${encodeURIComponent(group.group)}/transfer`
        return describeTransfer(group, await send("POST", path, { to: to.id, ...(stay && { stay }) }))
      }
    }
  }
})

/** Pins a group's leader where it is. */
export const pinInPlace = (group: Group, leader: Replica): Change => ({
  title: `Pin ${groupPhrase(group.group, "the leader")} to node ${nameOf(leader)}`,
  verb: "Pin",
  preview: async () => {
    const pin = await askPin(group.group)
    return {
      effects: (
        <>
          <p>The agents keep the leader on node {nameOf(leader)}, and bring it back there after a failover.</p>
          <LeaderChanged shown={group} />
          <LostPin group={group} before={pin} after={leader.id} />
        </>
      ),
      command: ["pin", "group", group.group, leader.id],
      carryOut: async (send) => {
        await requirePin(group, pin)
        const path = `v1/groups/${encodeURIComponent(group.group)}/transfer`
        const report: GroupTransferReport = await send("POST", path, { to: leader.id, stay: true })
        return report.stays === true
          ? {
              tone: "good",
              text: `The leader of ${groupPhrase(group.group)} is pinned to node ${nameOf(leader)}.${lostPin(group, report)}`
            }
          : describeTransfer(group, report)
      }
    }
  }
})

/** Removes the pin of a group's leader. */
export const unpinGroup = (group: Group): Change => ({
  title: `Unpin ${groupPhrase(group.group, "the leader")}`,
  verb: "Unpin",
  preview: async () => {
    const pin = await askPin(group.group)
    return {
      effects: (
        <p>
          {pin !== undefined && `The leader is pinned to node ${nameIn(group, pin)}. `}
          The agents may then move it to a better place again.
        </p>
      ),
      command: ["unpin", "group", group.group],
      carryOut: async (send) => {
        await requirePin(group, pin)
        await send("DELETE", `v1/groups/${encodeURIComponent(group.group)}/pin`)
        return { tone: "good", text: `The leader of ${groupPhrase(group.group)} is no longer pinned.` }
      }
    }
  }
})

const lostPin = (group: Group, report: GroupTransferReport): string =>
  report.unpinned === undefined ? "" : ` The pin to node ${nameIn(group, report.unpinned)} is removed.`

const LeaderChanged = ({ shown }: { readonly shown: Group }) => {
  const current = useStore().data?.groups.find(({ group }) => group === shown.group) ?? shown
  const leader = leaderOf(current)
  return current.leader === shown.leader ? null : (
    <Note tone="warn">
      The leader has changed since this dialog opened: {leader === undefined ? "no node" : `node ${nameOf(leader)}`}{" "}
      leads now.
    </Note>
  )
}

const describeTransfer = (shown: Group, report: GroupTransferReport): Outcome => {
  const { group, leader, next, outcome, to } = report
  const named = (id = "no node") => nameIn(shown, id)
  if (outcome === "unknown")
    return {
      tone: "warn",
      text: `There is no known leader of ${groupPhrase(group)} yet. The transfer may still succeed.`
    }
  if (outcome !== "moved")
    return { tone: "warn", text: `${named(leader)} leads ${groupPhrase(group)} instead of ${named(to)}.` }
  const later = next === undefined ? "" : ` ${named(next.leader)} takes over again in ${duration(next.inMs)}.`
  return {
    tone: "good",
    text: `Node ${named(leader)} now leads ${groupPhrase(group)}.${lostPin(shown, report)}${later}`
  }
}

/**
 * Fails a shard over to one of these replicas. The request names the shard by its primary, because its slots may have
 * moved.
 */
export const failOver = (group: string, leader: string, replicas: ReadonlyArray<string>): Change => ({
  title: `Fail over shard ${group}`,
  verb: "Fail over",
  choice: { label: "To", values: replicas },
  preview: (to) => ({
    effects: (
      <p>
        {to} takes over from {leader}. Writes to the shard pause until it has them all and leads.
      </p>
    ),
    command: ["leader", leader, "--transfer", to],
    carryOut: async (send) => {
      const path = `v1/groups/${encodeURIComponent(leader)}/transfer`
      const { note, outcome }: GroupTransferReport = await send("POST", path, { to })
      const more = note === undefined ? "" : sentence(note)
      return outcome === "moved"
        ? { tone: "good", text: `${to} is now the primary. ${more}` }
        : { tone: "warn", text: more }
    }
  })
})

/** Hands the agents' own leadership to one of these nodes. */
export const handOverAgents = (candidates: ReadonlyArray<string>): Change => ({
  title: "Hand over the agents' leadership",
  verb: "Hand over",
  choice: { label: "To", values: candidates },
  preview: (to) => ({
    effects: (
      <p>
        The agents' leader resigns in favour of {to}, which then coordinates moves. The engine's leaders stay where they
        are.
      </p>
    ),
    command: ["leader", "--transfer", to],
    carryOut: simply(`The agents' leader is handing over to ${to}.`, "POST", "v1/leader/transfer", { to })
  })
})

/** "the agents' leadership", "the leader of group orders", "shards: 8 of rooms". */
const describeWorkload = ({ count, kind, name }: Workload): string => {
  if (kind === "leadership") return "the agents' leadership"
  if (kind === "group") return `the leader of ${groupPhrase(name, "the engine")}`
  if (kind === "replicas") return name
  if (kind === "slots" && count !== undefined) return counted(count, "slot")
  return kind === "shards" ? name.replace(/^\d+/, (digits) => counted(Number(digits), "shard")) : `${kind} of ${name}`
}

/** What is on a node, in part of a sentence. */
export const describeHolds = (holds: ReadonlyArray<Workload>): string => {
  const groups = holds.filter(({ kind }) => kind === "group")
  const isMany = groups.length > 3
  const single = isMany ? holds.filter(({ kind }) => kind !== "group") : holds
  return listed([...(isMany ? [`the leaders of ${whole(groups.length)} groups`] : []), ...single.map(describeWorkload)])
}

/** Why work stays on a node, and what a drain leads to. */
export const DrainNotes = ({ report: { holds, notes = [] } }: { readonly report: NodeDrainReport }) => (
  <>
    {[...new Set(holds.flatMap(({ stays, waitsFor }) => stays ?? waitsFor ?? []))].slice(0, 5).map((reason) => (
      <Note key={reason} tone="warn">
        {sentence(reason)}
      </Note>
    ))}
    {notes.map((note) => (
      <Note key={note} tone="info">
        {sentence(note)}
      </Note>
    ))}
  </>
)

/** Moves a node's work to other nodes. */
export const drain = (node: string): Change => ({
  title: `Drain ${node}`,
  verb: "Drain",
  preview: async () => {
    const report = await ask<NodeDrainReport>(drainPath(node))
    const { needsForce } = report
    const moving = report.holds.filter(({ stays }) => stays === undefined)
    const staying = report.holds.filter(({ stays }) => stays !== undefined)
    return {
      effects: (
        <>
          {needsForce === undefined ? (
            <p>
              {moving.length === 0
                ? `Nothing on ${node} will move.`
                : `This moves ${describeHolds(moving)} to other nodes.`}{" "}
              {staying.length > 0 && `It cannot move ${describeHolds(staying)}. `}
              The node gets no work until you undrain it.
            </p>
          ) : (
            <Note tone="bad">
              {sentence(needsForce)} Undrain or start another node first. Otherwise the work stays on a drained node,
              and no other node takes over if it fails.
            </Note>
          )}
          <DrainNotes report={report} />
        </>
      ),
      obstacle: report.refusal,
      consent: needsForce === undefined ? undefined : "Force the drain",
      command: ["drain", node, ...(needsForce === undefined ? [] : ["--force"])],
      carryOut: simply(
        `Node ${node} is draining. Operations shows its progress.`,
        "POST",
        drainPath(node) + (needsForce === undefined ? "" : "?force=true")
      )
    }
  }
})

/** Lets a node have work again. */
export const undrain = (node: string): Change => ({
  title: `Undrain ${node}`,
  verb: "Undrain",
  preview: () => ({
    effects: <p>Node {node} may get leaders, slots and shards again.</p>,
    command: ["undrain", node],
    carryOut: simply(`Node ${node} is no longer drained.`, "DELETE", drainPath(node))
  })
})

const pauses: Record<string, number> = {
  "30m": 1_800_000,
  "2h": 7_200_000,
  "8h": 28_800_000,
  "1d": 86_400_000
}

/** Stops automatic moves for a while. */
export const pause: Change = {
  title: "Pause automatic moves",
  verb: "Pause",
  choice: { label: "For", values: Object.keys(pauses) },
  preview: (length) => ({
    effects: (
      <p>
        The agents move no leader, slot or shard to improve its place. Failovers, drains and moves by hand continue.
      </p>
    ),
    command: ["pause", "--for", length],
    carryOut: simply("Automatic moves are paused.", "POST", "v1/pause", { forMs: pauses[length] })
  })
}

/** Ends the pause. */
export const resume: Change = {
  title: "Resume automatic moves",
  verb: "Resume",
  preview: () => ({
    effects: <p>The agents may move leaders, slots and shards again.</p>,
    command: ["resume"],
    carryOut: simply("Automatic moves have resumed.", "DELETE", "v1/pause")
  })
}

/** Measures the Valkey Cluster for some seconds, and plans. */
export const askForPlan = () => ask<BalanceReport>("v1/balance", { timeoutMs: 60_000 })

/** Plans anew, because plans expire, and applies the plan that the dialog shows by its id. */
export const applyPlan: Change = {
  title: "Apply the plan",
  verb: "Move the slots",
  preview: async () => {
    const { moves, obstacle, plan } = await askForPlan()
    const slots = counted(sum(moves.map(({ count }) => count)), "slot")
    return {
      effects: (
        <>
          <p>As measured just now, the plan moves {slots}. Clients are redirected as each slot arrives.</p>
          <ul class="moves" tabIndex={0} aria-label="Moves">
            {moves.map(({ bytes: size, count, from, to }) => (
              <li key={`${from} ${to}`}>
                {counted(count, "slot")}
                {size !== undefined && ` (${formatBytes(size)})`} from {from} to {to}
              </li>
            ))}
          </ul>
        </>
      ),
      obstacle: obstacle ?? (moves.length === 0 ? "The plan moves no slot" : undefined),
      command: ["rebalance", "apply"],
      carryOut: simply(`Moving ${slots}. Operations shows the progress.`, "POST", "v1/balance/run", { plan })
    }
  }
}

/** Stops the plan that is being carried out. */
export const stopPlan: Change = {
  title: "Stop moving slots",
  verb: "Stop",
  preview: () => ({
    effects: (
      <p>
        Migrations in progress finish, and the other slots stay where they are. On the command line, Ctrl-C stops the
        command below.
      </p>
    ),
    command: ["rebalance", "apply"],
    carryOut: simply("The plan is stopping.", "DELETE", "v1/balance/run")
  })
}
