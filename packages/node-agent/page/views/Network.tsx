/** How far everybody is from everybody. */
import { useMemo, useState } from "preact/hooks"

import type { RttLink, RttReport } from "../../src/features/locality/responses.ts"
import { type Band, bandsOf, isOld, linksBetween, medianOf, type Place } from "../cluster/matrix.ts"
import { nameOf } from "../cluster/placement.ts"
import { type Status, useMembers, useStore } from "../cluster/readings.ts"
import { Badge, Bar, byName, Card, counted, Empty, largest, millis, Name, Table, useReading, whole } from "../kit.ts"

/** The matrix where the agents measure one, and the round trips of this agent's own probes. */
export const Network = ({ status }: { readonly status: Status }) => (
  <div class="pair">
    {status.locality !== undefined && <Matrix />}
    {status.membership.mode === "swim" && <FromHere node={status.node} />}
  </div>
)

/** The round trips in ms at which the colour changes. They are fixed, so that a colour always means the same. */
const steps = [2, 30, 100, 200]

const heatOf = (ms: number): string => `heat${steps.filter((step) => ms >= step).length}`

type Zoom = readonly [rows: Band, columns: Band]

const Matrix = () => {
  const reading = useReading<RttReport>("v1/rtt", 5000)
  const replicas = useStore().data?.groups.flatMap((group) => group.replicas)
  const names = new Map(replicas?.map((replica) => [replica.address || replica.id, nameOf(replica)]))
  const down = new Set(replicas?.flatMap(({ address, answers, id }) => (answers === false ? [address || id] : [])))
  const [zooms, setZooms] = useState<ReadonlyArray<Zoom>>([])
  const links = reading.data?.links
  const between = useMemo(() => linksBetween(links ?? []), [links])
  const places = (reading.data?.places ?? []).map(({ place, replicas: there, zone }): Place => ({
    place,
    zone,
    isDown: down.has(place),
    name: names.get(place) ?? there[0] ?? place
  }))
  const zoom = zooms.at(-1)
  const rows = bandsOf(zoom?.[0].places ?? places)
  const columns = bandsOf(zoom?.[1].places ?? places)
  return (
    <div class={columns.length > 7 ? "whole" : "stack"}>
      <Card
        title="Round trips"
        about={
          zoom === undefined
            ? `median in ms between ${counted(places.length, "place")}`
            : `from ${zoom[0].label} to ${zoom[1].label}`
        }
        actions={zoom && <button onClick={() => setZooms(zooms.slice(0, -1))}>Back</button>}
        from={reading}
      >
        {places.length === 0 ? (
          <Empty>The agents have not measured a link yet.</Empty>
        ) : (
          <Grid rows={rows} columns={columns} between={between} open={(next) => setZooms([...zooms, next])} />
        )}
        <p class="foot legend">
          {[0, ...steps].map((step, index) => (
            <span key={step}>
              <i class={heatOf(step)} />
              {index === 0 ? `< ${steps[0]}` : `${step}+`}
            </span>
          ))}
          <span>≈ uncertain</span>
          <span>! loses probes</span>
        </p>
      </Card>
    </div>
  )
}

interface GridProps {
  readonly rows: ReadonlyArray<Band>
  readonly columns: ReadonlyArray<Band>
  readonly between: ReturnType<typeof linksBetween>
  readonly open: (zoom: Zoom) => void
}

const Grid = ({ between, columns, open, rows }: GridProps) => (
  <div class="scroll" tabIndex={0} role="group" aria-label="Round trips in ms">
    <table class="matrix">
      <thead>
        <tr>
          <th scope="col">
            <span class="unseen">From</span>
          </th>
          {columns.map((band) => (
            <th key={band.places[0]?.place} scope="col">
              <Name>{band.label}</Name>
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={row.places[0]?.place}>
            <th scope="row">
              <Name>{row.label}</Name>
              {isOld(row) && <Badge tone="bad">down: old values</Badge>}
              <small>
                <Name>{row.places.length > 1 ? counted(row.places.length, "place") : (row.places[0]?.zone ?? "")}</Name>
              </small>
            </th>
            {columns.map((column) => (
              <Cell key={column.places[0]?.place} zoom={[row, column]} links={between(row, column)} open={open} />
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  </div>
)

const Cell = ({
  links,
  open,
  zoom
}: {
  readonly zoom: Zoom
  readonly links: ReadonlyArray<RttLink>
  readonly open: GridProps["open"]
}) => {
  const [row, column] = zoom
  const link = medianOf(links)
  if (link === undefined)
    return row.places[0] === column.places[0] ? (
      <td />
    ) : (
      <td class="why" title="Not measured">
        –
      </td>
    )
  const { asymmetric, estimated, p50Ms, p90Ms, unusable } = link
  const loss = largest(links.map((each) => each.loss ?? 0))
  const text = `${estimated || unusable ? "≈ " : ""}${millis(p50Ms).replace(" ms", "")}${loss >= 0.05 ? " !" : ""}`
  const details = [
    `${row.label} to ${column.label}: ${millis(p50Ms)}`,
    links.length > 1
      ? `slowest link ${millis(largest(links.map((each) => each.p50Ms)))}`
      : p90Ms !== undefined && `p90 ${millis(p90Ms)}`,
    loss > 0 && `${whole(100 * loss)} % of probes lost`,
    asymmetric && "the two ends disagree"
  ]
    .filter(Boolean)
    .join(", ")
  return (
    <td class={zoom.some(isOld) ? "is-old" : heatOf(p50Ms)} title={details}>
      {row.places.length + column.places.length > 2 ? <button onClick={() => open(zoom)}>{text}</button> : text}
    </td>
  )
}

const FromHere = ({ node }: { readonly node: string }) => {
  const reading = useMembers()
  const others = reading.data?.members.filter(({ rttMs, state }) => rttMs !== undefined && state === "alive") ?? []
  const max = largest(others.map(({ rttMs = 0 }) => rttMs))
  return (
    <Card
      title={
        <>
          From <Name>{node}</Name> to the other agents
        </>
      }
      about="the fastest of the latest probes"
      from={reading}
    >
      <Table
        of="measured agents"
        pageSize={10}
        rows={others.toSorted((a, b) => byName(a.zone ?? "", b.zone ?? "") || byName(a.id, b.id))}
        keyOf={({ id }) => id}
        textOf={({ id, zone = "" }) => `${id} ${zone}`}
        columns={[
          { title: "Node", cell: ({ id }) => <Name>{id}</Name> },
          {
            title: "Zone",
            when: others.some(({ zone }) => zone !== undefined),
            cell: ({ zone = "" }) => <Name>{zone}</Name>
          },
          {
            title: "Round trip",
            kind: "wide",
            cell: ({ rttMs = 0 }) => (
              <Bar value={rttMs} max={max}>
                {millis(rttMs)}
              </Bar>
            )
          }
        ]}
      />
    </Card>
  )
}
