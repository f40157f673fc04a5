/** Every node: its zone, its state and why, and what it carries. */
import { useState } from "preact/hooks"

import type { NodeDrainReport } from "../../src/features/drain/responses.ts"
import type { MemberReport } from "../../src/features/members/responses.ts"
import { leadersByNode } from "../cluster/placement.ts"
import {
  ageIfStale,
  drainPath,
  type Status,
  useMembers,
  useReplicas,
  useShards,
  useStatus,
  useSteering,
  useStore
} from "../cluster/readings.ts"
import {
  Badge,
  byName,
  Card,
  type Column,
  counted,
  duration,
  isStale,
  millis,
  Name,
  type Reading,
  State,
  Table,
  tick,
  type Tone,
  useReading,
  whole
} from "../kit.ts"
import { drain, handOverAgents, undrain } from "../steering/changes.tsx"
import { Propose } from "../steering/Confirm.tsx"

/** How each state of a member is drawn. */
const memberTones: Record<MemberReport["state"], Tone> = {
  alive: "good",
  suspect: "warn",
  dead: "bad",
  left: "idle"
}

const pageSize = 12

/** The card of nodes, ordered by name, so that no row moves when a state changes. */
export const Nodes = ({ status }: { readonly status: Status }) => {
  const reading = useMembers()
  const members = reading.data?.members.toSorted((a, b) => byName(a.id, b.id)) ?? []
  const zones = new Set(members.flatMap(({ zone }) => zone ?? [])).size
  const drained = new Set(status.decided?.drained)
  const isSteered = useSteering().data !== undefined
  const work = useWorkColumns()
  const [isNarrowed, narrow] = useState(false)
  const unwell = members.filter(({ id, state }) => state !== "alive" || drained.has(id))
  if (reading.failure?.status === 404) return null
  return (
    <Card
      title="Nodes"
      about={zones > 0 ? `${whole(members.length)} in ${counted(zones, "zone")}` : undefined}
      from={reading}
      actions={
        <>
          {(members.length > pageSize || isNarrowed) && (
            <button aria-pressed={isNarrowed} onClick={() => narrow(!isNarrowed)}>
              Down or drained: {unwell.length}
            </button>
          )}
          <AgentsLeaderButton members={members} />
        </>
      }
    >
      <Table
        of="nodes"
        rows={isNarrowed ? unwell : members}
        pageSize={pageSize}
        keyOf={({ id }) => id}
        textOf={({ id, state, zone = "" }) => `${id} ${zone} ${state} ${drained.has(id) ? "drained draining" : ""}`}
        columns={[
          { title: "Node", cell: nameCell },
          { title: "Zone", when: zones > 0, kind: "minor", cell: ({ zone = "" }) => <Name>{zone}</Name> },
          {
            title: "State",
            kind: "wide",
            cell: (member) => <MemberState member={member} isDrained={drained.has(member.id)} />
          },
          ...work,
          ...agentColumns(members),
          {
            title: "Actions",
            kind: "buttons",
            when: isSteered,
            cell: ({ id }) => <DrainButton node={id} isDrained={drained.has(id)} />
          }
        ]}
      />
    </Card>
  )
}

const nameCell = ({ id, leader }: MemberReport) => (
  <>
    <Name>{id}</Name>
    {leader && <Badge tone="info">leads the agents</Badge>}
  </>
)

const AgentsLeaderButton = ({ members }: { readonly members: ReadonlyArray<MemberReport> }) => {
  const successors = members.filter(({ draining, leader, state }) => state === "alive" && !leader && draining !== true)
  return members.some(({ leader }) => leader) && successors.length > 0 ? (
    <Propose change={handOverAgents(successors.map(({ id }) => id))}>Change the agents' leader</Propose>
  ) : null
}

/** Drains the node, or takes its drain back. */
export const DrainButton = ({ isDrained, node }: { readonly node: string; readonly isDrained: boolean }) => {
  const change = isDrained ? undrain(node) : drain(node)
  return (
    <Propose change={change} name={change.title}>
      {change.verb}
    </Propose>
  )
}

const MemberState = ({ isDrained, member }: { readonly member: MemberReport; readonly isDrained: boolean }) => {
  const { reason, sinceMs, state, tags } = member
  const labels = Object.entries(tags)
    .filter(([key]) => key !== "zone")
    .map(([key, value]) => `${key}=${value}`)
  return (
    <>
      <State tone={memberTones[state]}>{state}</State>
      <Flags member={member} isDrained={isDrained} />
      {state !== "alive" && (
        <span class="why labels since" title={reason}>
          for {duration(sinceMs)}
        </span>
      )}
      {state === "alive" && labels.length > 0 && (
        <span class="why labels minor">
          <Name>{labels.join(" ")}</Name>
        </span>
      )}
    </>
  )
}

/** The state is that of the agent. These say what else is the matter with the node. */
const Flags = ({
  isDrained,
  member: { draining, id, reach, state }
}: {
  readonly member: MemberReport
  readonly isDrained: boolean
}) => {
  const { groups = [], valkey } = useStore().data ?? {}
  const engine = useStatus().data?.backend?.engine ?? "its server"
  const isHere = ({ agents }: { readonly agents: ReadonlyArray<string> }) => agents.includes(id)
  const replicas = groups.flatMap((group) => group.replicas.filter(isHere))
  const servers = [...replicas, ...(valkey?.shards.flatMap((shard) => shard.servers.filter(isHere)) ?? [])]
  const reading = useReading<NodeDrainReport>(isDrained ? drainPath(id) : undefined, 2000)
  // An operator may switch a drained node off, so that word needs a current reading which shows nothing there.
  const isEmpty = reading.data?.decided === true && reading.data.holds.length === 0 && !isStale(reading, tick.value)
  const stillLeads = replicas.some(({ role }) => role === "leader")
  return (
    <>
      {servers.some(({ answers }) => answers === false) && <Badge tone="bad">{engine} does not answer</Badge>}
      {(isDrained || draining === true) && <Badge tone="info">{isEmpty && !stillLeads ? "drained" : "draining"}</Badge>}
      {(isDrained || draining === true) && stillLeads && <Badge tone="warn">leads</Badge>}
      {state === "alive" && reach === "unreachable" && <Badge tone="warn">unreachable</Badge>}
    </>
  )
}

/** Without a coordinator, a column keeps its last counts, also for a node that has died since. */
const Age = ({ of }: { readonly of: Reading<unknown> }) => {
  const age = ageIfStale(of)
  return age === undefined ? null : <small class="age">{age}</small>
}

/** A column for each kind of work that this deployment has. */
const useWorkColumns = (): ReadonlyArray<Column<MemberReport>> => {
  const { groups = [], valkey } = useStore().data ?? {}
  const shards = useShards()
  const platform = useReplicas()
  const processes = shards.data?.spaces.flatMap((space) => space.processes) ?? []
  const leaders = leadersByNode(groups)
  const replicas = new Map(platform.data?.nodes.map(({ node, replicas }) => [node, replicas]))
  const shardsOf = (id: string) => processes.reduce((all, { node, shards }) => all + (node === id ? shards : 0), 0)
  const slotsOf = (id: string) => {
    const shard = valkey?.shards.find(({ servers }) => servers.some(({ agents }) => agents.includes(id)))
    return shard && (shard.servers[0]?.agents.includes(id) === true ? whole(shard.slots) : "replica")
  }
  return [
    {
      title: "Replicas",
      kind: "number",
      below: <Age of={platform} />,
      when: replicas.size > 0,
      cell: ({ id }) => whole(replicas.get(id) ?? 0)
    },
    {
      title: "Leaders",
      kind: "number minor",
      when: groups.length > 0,
      cell: ({ id }) => whole(leaders.get(id)?.leads ?? 0)
    },
    { title: "Slots", kind: "number", when: valkey !== undefined, cell: ({ id }) => slotsOf(id) },
    {
      title: "Shards",
      kind: "number",
      below: <Age of={shards} />,
      when: processes.length > 0,
      cell: ({ id }) => whole(shardsOf(id))
    }
  ]
}

/** Versions get a column only while they differ. */
const agentColumns = (members: ReadonlyArray<MemberReport>): ReadonlyArray<Column<MemberReport>> => [
  {
    title: "Round trip",
    kind: "number minor",
    when: members.some(({ rttMs }) => rttMs !== undefined),
    cell: ({ rttMs, state }) => (rttMs === undefined || state !== "alive" ? "" : millis(rttMs))
  },
  {
    title: "Version",
    kind: "minor",
    when: new Set(members.flatMap(({ version }) => version ?? [])).size > 1,
    cell: ({ version = "" }) => <Name>{version}</Name>
  }
]
