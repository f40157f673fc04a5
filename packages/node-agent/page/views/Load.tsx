/** What each node carries: slots, shards and their copies, and leaders. */
import { leadersByNode, nameOf } from "../cluster/placement.ts"
import { type Status, usePlan, useReplicas, useShards, useStore } from "../cluster/readings.ts"
import { Bar, byName, Card, counted, Empty, fromTo, largest, Name, Space, Table, whole } from "../kit.ts"
import { isShowroom, Showroom } from "./Showroom.tsx"
import { Slots } from "./Slots.tsx"

/** A card for each kind of load that this deployment has. */
export const Load = ({ status }: { readonly status: Status }) => {
  const shards = useShards()
  const spaces = shards.data?.spaces ?? []
  return (
    <>
      {status.valkey !== undefined && <Slots />}
      {spaces.map((space) => (
        <Space key={space.name} space={space} from={shards} />
      ))}
      {status.backend !== undefined && (
        <div class={isShowroom ? "pair wider-first" : "pair"}>
          <LeadersPerNode />
          {isShowroom && <Showroom />}
        </div>
      )}
      {spaces.length === 0 && (status.valkey ?? status.backend) === undefined && (
        <Empty>This cluster has no groups, slots or shards.</Empty>
      )}
    </>
  )
}

const LeadersPerNode = () => {
  const store = useStore()
  const plan = usePlan()
  const groups = store.data?.groups ?? []
  const targets = new Map(plan.data?.groups.map(({ before, group }) => [group, before.target]))
  const planned = Map.groupBy(
    groups.flatMap(({ group, leader, replicas }) => replicas.filter(({ id }) => id === (targets.get(group) ?? leader))),
    nameOf
  )
  const empty = useReplicas().data?.nodes.map(({ node }) => [node, { leads: 0, replicas: 0 }] as const) ?? []
  const rows = [...new Map([...empty, ...leadersByNode(groups)])]
    .map(([node, { leads, replicas }]) => ({ node, leads, replicas, after: planned.get(node)?.length ?? 0 }))
    .toSorted((a, b) => byName(a.node, b.node))
  const max = largest(rows.flatMap(({ after, leads }) => [after, leads]))
  const moves = groups.filter(({ group, leader }) => (targets.get(group) ?? leader) !== leader).length
  return (
    <Card
      title="Leaders per node"
      about={`${counted(groups.length, "group")}${moves > 0 ? ` · the plan moves ${counted(moves, "leader")}` : ""}`}
      from={store}
    >
      <Table
        of="nodes with replicas"
        rows={rows}
        keyOf={({ node }) => node}
        columns={[
          { title: "Node", cell: ({ node }) => <Name>{node}</Name> },
          { title: "Replicas", kind: "number", cell: ({ replicas }) => whole(replicas) },
          {
            title: moves > 0 ? "Leaders, now → planned" : "Leaders",
            kind: "wide",
            cell: ({ after, leads }) => (
              <Bar value={leads} after={after} max={max}>
                {fromTo(whole(leads), whole(after))}
              </Bar>
            )
          }
        ]}
      />
    </Card>
  )
}
