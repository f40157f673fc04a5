/** The answers of a cluster that no single machine can run, made by multiplying the real answers of a small one. */

/** What is multiplied. The rest of each answer stays as it was recorded. */
interface Recorded {
  readonly status: object
  readonly members: { readonly members: ReadonlyArray<object> }
  readonly store: { readonly groups: ReadonlyArray<{ readonly replicas: ReadonlyArray<object> }> }
  readonly rtt: { readonly links: ReadonlyArray<object> }
}

const nodeCount = 200
const groupCount = 1000
const slotCount = 16_384
const zoneCount = 5

const times = <A>(length: number, make: (index: number) => A) => Array.from({ length }, (_, index) => make(index))

const nodes = times(nodeCount, (index) => ({
  index,
  id: `node-${index}`,
  zone: `zone-${index % zoneCount}`,
  address: `10.0.0.${index}:4002`
}))

/**
 * Every link is measured, and no two neighbouring slots have the same owner: the worst case for both views. Answers by
 * path.
 */
export const largeCluster = ({ members, rtt, status, store }: Recorded): Readonly<Record<string, object>> => ({
  "/v1/status": {
    ...status,
    membership: { mode: "swim", alive: nodeCount, suspect: 0, dead: 0, left: 0 },
    backend: { engine: "rqlite", groups: groupCount, ledHere: 5, leaderless: 0, unreadable: 0 },
    valkey: { primaries: nodeCount, replicas: 0, down: 0, slots: slotCount, usedBytes: 2e11, zones: [] }
  },
  "/v1/members": {
    ...members,
    members: nodes.map(({ id, index, zone }) => ({
      ...members.members.at(-1),
      id,
      zone,
      leader: index === 0
    }))
  },
  "/v1/store": {
    ...store,
    groups: times(groupCount, (index) => groupOf(store, index)),
    valkey: { shards: nodes.map(primaryOf), problems: [], notes: [] }
  },
  "/v1/rtt": {
    ...rtt,
    places: nodes.map(({ address, id, zone }) => ({ place: address, zone, replicas: [id] })),
    links: nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => linkOf(rtt, from, to)))
  }
})

type Node = (typeof nodes)[number]

const linkOf = ({ links: [real] }: Recorded["rtt"], from: Node, to: Node) => ({
  ...real,
  from: from.address,
  to: to.address,
  p50Ms: 1 + 55 * Math.abs((from.index % zoneCount) - (to.index % zoneCount))
})

const groupOf = ({ groups: [real] }: Recorded["store"], index: number) => {
  const replicas = times(3, (place) => {
    const { address, id = "" } = nodes[(index + 67 * place) % nodeCount] ?? {}
    const writeMs = 20 + ((index * (place + 3)) % 7) * (index % 50 === 0 ? 30 : 0.5)
    return {
      ...real?.replicas[place],
      id,
      address,
      agents: [id],
      role: place === 0 ? "leader" : "voter",
      writeMs
    }
  })
  return { ...real, group: `group-${index}`, leader: replicas[0]?.id, replicas }
}

const primaryOf = ({ address, id, index, zone }: Node) => {
  const ranges = times(Math.ceil((slotCount - index) / nodeCount), (turn) => ({
    first: index + turn * nodeCount,
    last: index + turn * nodeCount
  }))
  const server = {
    id,
    address,
    zone,
    role: "primary",
    answers: true,
    agents: [id],
    keys: 1e6,
    usedBytes: 1e9 + index * 1e6
  }
  return { id, slots: ranges.length, ranges, servers: [server] }
}
