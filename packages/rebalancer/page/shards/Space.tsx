/** The shards of one name: which process runs which, how loaded it is, its copies, and what moved. */
import { useState } from "preact/hooks"

import type { ShardListReport } from "../../src/shards/api/ShardsApi.ts"
import { foundInPlace } from "../../src/shards/coordinator/core/foundInPlace.ts"
import type { ShardPlace, ShardSpace } from "../../src/shards/model/shardReports.ts"
import { type Reading, useReading } from "../data/reading.ts"
import { Card } from "../parts/Card.tsx"
import { amount, byName, counted, duration, largest, sentence, whole } from "../parts/format.ts"
import { Bar, Name, Note, State } from "../parts/marks.tsx"
import { type Column, Table } from "../parts/Table.tsx"
import { Entities } from "./Entities.tsx"
import { FindShard } from "./FindShard.tsx"

type Process = ShardSpace["processes"][number]

/** Up to this number of shards, each has a tile. */
const tilesMax = 256

/** One card. `from` is the reading that the kind came from. */
export const Space = ({ from, space: kind }: { readonly space: ShardSpace; readonly from: Reading<unknown> }) => {
  const [wanted, setWanted] = useState("")
  const path = `v1/shards/${encodeURIComponent(kind.name)}?limit=${tilesMax}`
  const listed = useReading<ShardListReport>(kind.shards <= tilesMax ? path : undefined)
  // Counts and tiles must be of the same moment.
  const current = listed.data
  const shown = current?.space ?? kind
  return (
    <Card
      title={
        <>
          Shards of <Name>{kind.name}</Name>
        </>
      }
      about={describeKind(shown)}
      from={listed.data === undefined ? from : listed}
    >
      <Problems kind={shown} />
      <Table
        of={`processes of ${kind.name}`}
        rows={shown.processes.toSorted((a, b) => byName(a.node, b.node))}
        keyOf={({ node }) => node}
        columns={columnsOf(shown, current?.shards, (shard) => setWanted(String(shard)))}
      />
      <Entities kindName={kind.name} />
      <div class="halves">
        <Arrivals kind={shown} />
        <FindShard kindName={kind.name} count={kind.shards} wanted={wanted} onWanted={setWanted} />
      </div>
    </Card>
  )
}

const describeKind = ({ copies, isSettled, moving, processes, shards, unowned }: ShardSpace): string =>
  [
    `${unowned > 0 ? `${whole(shards - unowned)} of ` : ""}${counted(shards, "shard")} on ${counted(processes.length, "process", "processes")}`,
    ...(copies === undefined || copies.standbys === 0 ? [] : [`${counted(copies.standbys, "standby")} each`]),
    ...(moving > 0 ? [`${whole(moving)} moving`] : []),
    ...(isSettled ? ["settled"] : [])
  ].join(" · ")

const tones = { active: "good", draining: "info", suspect: "warn" } as const

const columnsOf = (
  { copies, dimensions, processes }: ShardSpace,
  shards: ReadonlyArray<ShardPlace> | undefined,
  pick: (shard: number) => void
): ReadonlyArray<Column<Process>> => {
  const most = largest(processes.map((process) => process.shards))
  const measured = [...dimensions.entries()].filter(([, name]) => name !== "shards")
  const heatOf = heatScale(
    shards ?? [],
    measured.map(([index]) => index)
  )
  return [
    { title: "Process", cell: ({ node }) => <Name>{node}</Name> },
    {
      title: "Zone",
      kind: "minor",
      when: processes.some(({ zone }) => zone !== undefined),
      cell: ({ zone = "" }) => <Name>{zone}</Name>
    },
    { title: "State", cell: describeState },
    failedCallsColumn(processes),
    {
      title: "Count",
      kind: "number minor",
      when: shards !== undefined,
      cell: (process) => whole(process.shards)
    },
    {
      title: shards === undefined ? "Shards" : measured.length > 0 ? "Shards, shaded by load" : "Shards by number",
      kind: "wide",
      cell: ({ node, shards: count }) =>
        shards === undefined ? (
          <Bar value={count} max={most}>
            {whole(count)}
          </Bar>
        ) : (
          <span class="tiles">
            {shards
              .filter(({ owner }) => owner === node)
              .map((place) => (
                <Tile key={place.shard} place={place} heat={heatOf(place)} pick={pick} />
              ))}
          </span>
        )
    },
    ...measured.map(([index]) => loadColumn(dimensions, index, processes)),
    { title: "Copies", kind: "minor", when: copies !== undefined, cell: describeCopies }
  ]
}

const describeState = ({ condition, isFailing }: Process) =>
  condition === "active" && isFailing === true ? (
    <State tone="bad">failing</State>
  ) : (
    <State tone={tones[condition]}>{condition}</State>
  )

const failedCallsColumn = (processes: ReadonlyArray<Process>): Column<Process> => ({
  title: "Failed calls",
  when: processes.some(({ recentCalls }) => (recentCalls?.failed ?? 0) > 0),
  cell: describeFailedCalls
})

/** Of the last minute. Rounded up, so that a single failure shows. */
const describeFailedCalls = ({ recentCalls }: Process) => {
  if (recentCalls === undefined) return ""
  const { failed, handled } = recentCalls
  const text = `${Math.ceil((100 * failed) / handled)}% of ${whole(handled)}`
  return failed === 0 ? text : <State tone="bad">{text}</State>
}

/** Calls and CPU are the loads that processes measure by default. The units of other loads are the user's own. */
const loadColumn = (
  dimensions: ReadonlyArray<string>,
  index: number,
  processes: ReadonlyArray<Process>
): Column<Process> => {
  const name = dimensions[index] ?? ""
  const isDefault = dimensions.includes("calls") && dimensions.includes("cpu")
  const isCpu = isDefault && name === "cpu"
  const max = Math.max(isCpu ? 1 : 0, largest(processes.map(({ loads }) => loads[index] ?? 0)))
  const unit = isDefault && name === "calls" ? "/s" : ""
  return {
    title: isCpu ? "CPU" : name.charAt(0).toUpperCase() + name.slice(1),
    cell: ({ loads: { [index]: load = 0 } }) => (
      <Bar value={load} max={max}>
        {isCpu ? `${(100 * load).toFixed(1)} %` : amount(load) + unit}
      </Bar>
    )
  }
}

/** 0 to 4: a shard's largest load beside that of the average shard. */
const heatScale = (shards: ReadonlyArray<ShardPlace>, dimensions: ReadonlyArray<number>) => {
  const means = dimensions.map(
    (index) => shards.reduce((all, { loads }) => all + (loads[index] ?? 0), 0) / shards.length
  )
  return ({ loads }: ShardPlace): number => {
    const ratio = largest(dimensions.map((index, at) => (loads[index] ?? 0) / Math.max(means[at] ?? 0, 1e-9)))
    return [1.25, 1.75, 2.5, 4].filter((step) => ratio >= step).length
  }
}

interface TileProps {
  readonly place: ShardPlace
  readonly heat: number
  readonly pick: (shard: number) => void
}

/** A shortcut for the mouse. With a keyboard, the search field does the same. */
const Tile = ({ heat, pick, place: { failing, next, reason, shard } }: TileProps) => (
  <span
    class={`tile heat${heat}${next === undefined ? "" : " leaving"}${failing === undefined ? "" : " failing"}`}
    title={`Shard ${shard}: ${reason}${next === undefined ? "" : `; moving to ${next}`}`}
    onClick={() => pick(shard)}
  >
    {shard}
  </span>
)

const describeCopies = ({ copies }: Process): string =>
  (["warm", "behind", "loading", "waiting", "failing"] as const)
    .flatMap((state) => (copies === undefined || copies[state] === 0 ? [] : `${whole(copies[state])} ${state}`))
    .join(", ")

/** What is wrong with the shards of a name, one sentence each. */
export const problemsOf = ({ collectingMs, copies, failing, name, unowned }: ShardSpace): ReadonlyArray<string> => [
  ...(unowned > 0
    ? [
        `${counted(unowned, "shard")} of ${name} ${unowned === 1 ? "has" : "have"} no ${collectingMs === undefined ? "" : "known "}owner`
      ]
    : []),
  ...(failing?.shards.slice(0, 3) ?? []).map(
    ({ failures, lastError, owner, shard }) =>
      `shard ${shard} of ${name} ${failures === 0 ? "is stuck" : `failed ${counted(failures, "time")} in a row`} on ${owner}: ${lastError}`
  ),
  ...(failing !== undefined && failing.count > 3 ? [`${whole(failing.count)} shards of ${name} keep failing`] : []),
  ...(copies?.errors.slice(0, 3) ?? []).map(
    ({ lastError, node, shard }) => `the copy of shard ${shard} of ${name} on ${node} is failing: ${lastError}`
  )
]

const Problems = ({ kind }: { readonly kind: ShardSpace }) => {
  const { collectingMs, copies } = kind
  return (
    <>
      {collectingMs !== undefined && (
        <Note tone="info">
          A new coordinator is waiting for the processes to report
          {collectingMs >= 1000 && `, for up to ${duration(collectingMs)}`}. It then gives the shards of unreachable
          processes to others.
        </Note>
      )}
      {problemsOf(kind).map((problem) => (
        <Note key={problem} tone="warn">
          {sentence(problem)}
        </Note>
      ))}
      {copies !== undefined && copies.standbys > 0 && copies.withoutWarmStandby > 0 && (
        <Note tone="info">No warm standby yet for {counted(copies.withoutWarmStandby, "shard")}.</Note>
      )}
    </>
  )
}

/** "Shard 3 went to process b", "12 shards (1, 2, 3, …) of rooms have no owner". */
export const describeArrival = ({ count, owner, shards }: ShardSpace["arrivals"][number], kind?: string): string =>
  [
    count > 4
      ? `${whole(count)} shards (${shards.slice(0, 3).join(", ")}, …)`
      : `${count === 1 ? "Shard" : "Shards"} ${shards.join(", ")}`,
    ...(kind === undefined ? [] : [`of ${kind}`]),
    owner === undefined ? `${count === 1 ? "has" : "have"} no owner` : `went to process ${owner}`
  ].join(" ")

/** A new coordinator lists every shard that it found in place as an arrival, though none of them has moved. */
export const movesOf = ({ arrivals }: ShardSpace): ShardSpace["arrivals"] =>
  arrivals.filter(({ reason }) => reason !== foundInPlace)

const Arrivals = ({ kind }: { readonly kind: ShardSpace }) => (
  <div>
    <h3>Latest moves</h3>
    <ul class="log">
      {kind.copies?.moves.slice(0, 5).map(({ from, shard, state, to, waitedMs }) => (
        <li key={`moving ${shard}`}>
          <span class="when">now</span>
          <span>
            Shard {shard} is moving from {from} to {to}{" "}
            <span class="why">
              its copy there is {state}, after {duration(waitedMs)}
            </span>
          </span>
        </li>
      ))}
      {movesOf(kind)
        .slice(0, 5)
        .map((arrival) => (
          <li key={`${arrival.owner} ${arrival.shards.join()}`}>
            <span class="when">{duration(arrival.ageMs)} ago</span>
            <span>
              {describeArrival(arrival)} <span class="why">{arrival.reason}</span>
            </span>
          </li>
        ))}
      {movesOf(kind).length === 0 && <li class="why">Nothing has moved under this coordinator.</li>}
    </ul>
  </div>
)
