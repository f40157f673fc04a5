/** Where each group's leader sits, what a write costs there and at every other place, and why it stays. */
import { useRef, useState } from "preact/hooks"

import { sizeOf } from "../../src/core/shortBytes.ts"
import { mayLead, nameOf, type Placement, usePlacementOf, withNames } from "../cluster/placement.ts"
import {
  type Group,
  type Replica,
  type Status,
  useExplanation,
  useMembers,
  usePlan,
  useSteering,
  type useStore
} from "../cluster/readings.ts"
import {
  Badge,
  Bar,
  byName,
  Card,
  type Column,
  counted,
  duration,
  Empty,
  largest,
  millis,
  Name,
  sentence,
  State,
  Table,
  type Tone,
  whole
} from "../kit.ts"
import { handOver, pinInPlace, unpinGroup } from "../steering/changes.tsx"
import { Propose } from "../steering/Confirm.tsx"

interface LeadersProps {
  readonly status: Status
  readonly store: ReturnType<typeof useStore>
}

const needsLook = ({ isFar, leader }: Placement): boolean => leader === undefined || isFar

/** One group in detail; with several, also the list to choose from. */
export const Leaders = ({ status, store }: LeadersProps) => {
  const groups = store.data?.groups ?? []
  const [chosen, choose] = useState<string>()
  // The first choice is kept, so that the detail does not change under its reader.
  const first = useRef<string>(undefined)
  const placementOf = usePlacementOf()
  const plan = usePlan()
  if (status.locality === undefined || (plan.data ?? plan.failure) !== undefined)
    first.current ??= (groups.find((one) => needsLook(placementOf(one))) ?? groups[0])?.group
  const group = groups.find(({ group }) => group === (chosen ?? first.current)) ?? groups[0]
  if (group === undefined)
    return (
      <Card title="Leaders" from={store}>
        <Empty>The engine has no groups yet.</Empty>
      </Card>
    )
  const detail = <Places status={status} store={store} group={group} />
  return groups.length === 1 ? (
    detail
  ) : (
    <div class="pair">
      <GroupList store={store} groups={groups} chosen={group} choose={choose} />
      {detail}
    </div>
  )
}

interface GroupListProps {
  readonly store: LeadersProps["store"]
  readonly groups: ReadonlyArray<Group>
  readonly chosen: Group
  readonly choose: (group: string) => void
}

const GroupList = ({ choose, chosen, groups, store }: GroupListProps) => {
  const [isNarrowed, narrow] = useState(false)
  const placementOf = usePlacementOf()
  const misplaced = groups.filter((group) => needsLook(placementOf(group)))
  const rows = (isNarrowed ? misplaced : groups)
    .map((group) => Object.assign(placementOf(group), { name: group.group }))
    .toSorted((a, b) => byName(a.name, b.name))
  return (
    <Card
      title="Leaders"
      about={counted(groups.length, "group")}
      from={store}
      actions={
        <button aria-pressed={isNarrowed} onClick={() => narrow(!isNarrowed)}>
          Far or leaderless: {whole(misplaced.length)}
        </button>
      }
    >
      <Table
        of="groups"
        rows={rows}
        pageSize={6}
        keyOf={({ name }) => name}
        textOf={({ leader, name }) => `${name} ${leader && nameOf(leader)}`}
        columns={[
          {
            title: "Group",
            cell: ({ name }) => (
              <button aria-pressed={name === chosen.group} onClick={() => choose(name)}>
                <Name>{name}</Name>
              </button>
            )
          },
          {
            title: "Leader",
            cell: leaderCell
          },
          {
            title: "A write",
            kind: "number",
            cell: ({ isFar, leader }) => (
              <>
                {isFar && <Badge tone="warn">far</Badge>} {costOf(leader)}
              </>
            )
          },
          { title: "At best", kind: "number minor", cell: ({ best }) => costOf(best) }
        ]}
      />
    </Card>
  )
}

const leaderCell = ({ leader, pinned }: Placement) => (
  <>
    {leader === undefined ? <State tone="bad">none</State> : <Name>{nameOf(leader)}</Name>}
    {pinned !== undefined && <Badge tone="idle">pinned</Badge>}
  </>
)

const costOf = (replica: Replica | undefined): string =>
  replica?.writeMs === undefined ? "–" : millis(replica.writeMs)

const Places = ({ group, status, store }: LeadersProps & { readonly group: Group }) => {
  const placement = usePlacementOf()(group)
  const zones = new Map(useMembers().data?.members.map(({ id, zone }) => [id, zone]))
  const sizes = new Map(store.data?.members?.map(({ name, storage }) => [name, sizeOf(storage)]))
  return (
    <Card
      title={
        <>
          Leader of group <Name>{group.group}</Name>
        </>
      }
      about={`${group.alive} of ${counted(group.replicas.filter(({ role }) => role !== "nonVoter").length, "voter")} answer, ${group.needed} needed`}
      from={store}
      actions={useSteering().data && <PinButton group={group} placement={placement} />}
    >
      <Table
        of={`replicas of ${group.group}`}
        rows={group.replicas.toSorted((a, b) => byName(nameOf(a), nameOf(b)))}
        keyOf={({ id }) => id}
        columns={placeColumns(group, placement, { zones, sizes }, status.locality?.mode === "act")}
      />
      <Why group={group} placement={placement} />
    </Card>
  )
}

interface PlacedProps {
  readonly group: Group
  readonly placement: Placement
}

const PinButton = ({ group, placement: { leader, pinned } }: PlacedProps) => {
  if (pinned !== undefined) return <Propose change={unpinGroup(group)}>Unpin</Propose>
  return leader !== undefined && mayLead(leader) ? (
    <Propose change={pinInPlace(group, leader)}>Pin the leader</Propose>
  ) : null
}

/** The agents' explanation does not tell a pin from a balancer's assignment. */
const Why = ({ group, placement: { pinned } }: PlacedProps) => {
  const { data, failure } = useExplanation(group.group)
  const isCurrent = failure === undefined && data?.explanation.leader === group.leader
  const why = isCurrent && (pinned === undefined || pinned !== group.leader) ? data?.explanation : undefined
  const replica = group.replicas.find(({ id }) => id === pinned)
  return (why ?? pinned) === undefined ? null : (
    <p class="foot">
      <strong>Placement:</strong>
      {pinned !== undefined && ` an operator pinned the leader to node ${replica ? nameOf(replica) : pinned}.`}
      {why && ` ${sentence(withNames(why.summary, group))}`}
      {why && why.decidedAgoMillis > 10_000 && ` Decided ${duration(why.decidedAgoMillis)} ago.`}
    </p>
  )
}

const Cost = ({ max, replica, tone }: { readonly replica: Replica; readonly max: number; readonly tone: Tone }) =>
  replica.answers === false ? (
    <span title={replica.detail}>
      <State tone="bad">does not answer</State>
    </span>
  ) : replica.writeMs === undefined ? (
    <span class="why">not measured</span>
  ) : (
    <Bar value={replica.writeMs} max={max} tone={tone}>
      {costOf(replica)}
    </Bar>
  )

const placeColumns = (
  group: Group,
  { best, isFar, leader, pinned }: Placement,
  { sizes, zones }: Readonly<Record<"sizes" | "zones", ReadonlyMap<string, string | undefined>>>,
  agentsAct: boolean
): ReadonlyArray<Column<Replica>> => {
  const max = largest(group.replicas.map(({ writeMs = 0 }) => writeMs))
  const isAdvised = (replica: Replica) => isFar && replica === best
  const toneOf = (replica: Replica) =>
    replica === leader ? (isFar ? "warn" : "info") : isAdvised(replica) ? "good" : "idle"
  return [
    {
      title: "Node",
      cell: (replica) => (
        <>
          <Name>{nameOf(replica)}</Name>
          {replica === leader && <Badge tone={toneOf(replica)}>leader</Badge>}
          {replica.id === pinned && <Badge tone="idle">pinned</Badge>}
          {isAdvised(replica) && <Badge tone="good">best</Badge>}
          {replica.role === "nonVoter" && <Badge tone="idle">no vote</Badge>}
          {replica.draining === true && <Badge tone="idle">draining</Badge>}
        </>
      )
    },
    {
      title: "Zone",
      kind: "minor",
      when: group.replicas.some((replica) => zones.get(nameOf(replica)) !== undefined),
      cell: (replica) => <Name>{zones.get(nameOf(replica)) ?? ""}</Name>
    },
    {
      title: "Size",
      kind: "minor",
      when: group.replicas.some(({ id }) => sizes.get(id) !== undefined),
      cell: ({ id }) => sizes.get(id)
    },
    {
      title: "Expected write if it leads",
      kind: "wide",
      cell: (replica) => <Cost replica={replica} max={max} tone={toneOf(replica)} />
    },
    {
      title: "Actions",
      kind: "buttons",
      cell: (replica) =>
        leader !== undefined &&
        group.alive >= group.needed &&
        replica !== leader &&
        mayLead(replica) && (
          <Propose
            change={handOver(group, replica, agentsAct)}
            name={`Make leader: ${nameOf(replica)}`}
            isPrimary={isAdvised(replica)}
          >
            Make leader
          </Propose>
        )
    }
  ]
}
