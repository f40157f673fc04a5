/** Which node holds which group's replicas, and the moves between them. */
import { useState } from "preact/hooks"

import { describeHealth, isNotable } from "../../src/features/replicas/model/core/replicaHealth.ts"
import type { ReplicasReport } from "../../src/features/replicas/model/responses.ts"
import { ageIfStale, useReplicas } from "../cluster/readings.ts"
import {
  Badge,
  byName,
  Card,
  type Column,
  counted,
  duration,
  Name,
  Note,
  sentence,
  State,
  Table,
  type Tone,
  whole
} from "../kit.ts"

type Node = ReplicasReport["nodes"][number]
type Group = ReplicasReport["groups"][number]
type Replica = Group["replicas"][number]

interface Row extends Group {
  readonly move: ReplicasReport["moves"][number] | undefined
  readonly planned: Route | undefined
}

/** Without `from` it only adds a replica, and without `to` it only removes one. */
interface Route {
  readonly from?: string | undefined
  readonly to?: string | undefined
}

const pageSize = 12

/** With more nodes than this, most cells would be empty, so each group lists its nodes instead. */
const columnsMax = 10

const holdsShown = 3

/** Groups by nodes. Both are ordered by name, so that nothing jumps while replicas move. */
export const Replicas = () => {
  const reading = useReplicas()
  const [isNarrowed, narrow] = useState(false)
  if (reading.data === undefined) return <Card title="Replicas" from={reading} />
  const { holds, mode } = reading.data
  const nodes = reading.data.nodes.toSorted((a, b) => byName(a.node, b.node))
  const rows = rowsOf(reading.data)
  const unsettled = rows.filter(
    ({ planned, replicas, state }) =>
      state !== "ok" || planned !== undefined || replicas.some(({ kept }) => kept !== undefined)
  )
  return (
    <Card
      title="Replicas"
      about={summaryOf(reading.data)}
      from={reading}
      actions={
        (rows.length > pageSize || isNarrowed) && (
          <button aria-pressed={isNarrowed} onClick={() => narrow(!isNarrowed)}>
            Moving or degraded: {whole(unsettled.length)}
          </button>
        )
      }
    >
      {holds.slice(0, holdsShown).map((hold) => (
        <Note key={hold} tone="info">
          {sentence(hold)}
        </Note>
      ))}
      {holds.length > holdsShown && <Note tone="info">And {whole(holds.length - holdsShown)} more.</Note>}
      <div class="replicas">
        <Table
          of="groups and their replicas"
          rows={isNarrowed ? unsettled : rows}
          pageSize={pageSize}
          keyOf={({ group }) => group}
          textOf={({ group, port, replicas, state }) => [group, port, state, ...replicas.map(placeOf)].join(" ")}
          columns={[
            { title: "Group", cell: ({ group }) => <Name>{group}</Name> },
            {
              title: "Port",
              kind: "minor",
              when: rows.some(({ port }) => port !== undefined),
              cell: ({ port }) => port
            },
            ...placeColumns(nodes, rows),
            { title: "Size", kind: "minor", when: rows.some(({ sizeBytes }) => sizeBytes !== undefined), cell: sizeOf },
            {
              title: "Memory",
              kind: "minor",
              when: rows.some(({ memoryBytes }) => memoryBytes !== undefined),
              cell: ({ memoryBytes }) => mebibytes(memoryBytes)
            },
            { title: "Backup", kind: "minor", when: rows.some(({ backup }) => backup !== undefined), cell: backupOf },
            { title: "State", kind: "wide", cell: (row) => <Progress row={row} isAdvice={mode !== "act"} /> }
          ]}
        />
      </div>
    </Card>
  )
}

const mebibytes = (bytes: number | undefined) =>
  bytes === undefined ? undefined : `${whole(Math.ceil(bytes / 2 ** 20))} MiB`

const sizeOf = ({ maxBytes, sizeBytes }: Row) => {
  if (maxBytes === undefined || sizeBytes === undefined) return mebibytes(sizeBytes)
  const text = `${mebibytes(sizeBytes)} of ${mebibytes(maxBytes)}`
  return sizeBytes >= 0.8 * maxBytes ? <Badge tone="warn">{text}</Badge> : text
}

const backupOf = ({ backup }: Row) => {
  if (backup === undefined) return undefined
  const age = backup.ageMs === undefined ? "none" : `${duration(backup.ageMs)} ago`
  return backup.isOverdue ? <Badge tone="warn">{age}, overdue</Badge> : age
}

const rowsOf = ({ drops, groups, moves, planned }: ReplicasReport): ReadonlyArray<Row> => {
  const running = new Map(moves.map((move) => [move.group, move]))
  const next = new Map<string, Route>([
    ...drops.map(({ group, node }) => [group, { from: node }] as const),
    ...planned.map((move) => [move.group, move] as const)
  ])
  return groups
    .map((group) => Object.assign({ move: running.get(group.group), planned: next.get(group.group) }, group))
    .toSorted((a, b) => byName(a.group, b.group))
}

const summaryOf = ({ groups, mode, moves, nodes, planned }: ReplicasReport): string => {
  const empty = nodes.filter(({ replicas, state }) => replicas === 0 && state !== "dead").length
  return [
    `${counted(groups.length, "group")} on ${counted(nodes.length, "node")}`,
    empty > 0 && counted(empty, "empty node"),
    moves.length > 0 && `${whole(moves.length)} moving`,
    planned.length > 0 && `${whole(planned.length)} ${mode === "act" ? "planned" : "advised"}`,
    mode !== "act" && "mode advise: no replica moves by itself"
  ]
    .filter(Boolean)
    .join(" · ")
}

/** A member that Coterie does not manage has no node. */
const placeOf = ({ name, node }: Replica): string => node ?? name

const placeColumns = (nodes: ReadonlyArray<Node>, rows: ReadonlyArray<Row>): ReadonlyArray<Column<Row>> => {
  const columns = nodes.length > columnsMax ? [] : nodes
  const rest = ({ replicas }: Row) => replicas.filter((replica) => !columns.some(({ node }) => node === replica.node))
  return [
    ...columns.map((node) => ({
      title: node.node,
      kind: "minor" as const,
      below: <Share node={node} />,
      cell: (row: Row) => <Cell row={row} node={node.node} />
    })),
    {
      title: columns.length === 0 ? "Nodes" : "Elsewhere",
      kind: "minor",
      when: rows.some((row) => rest(row).length > 0),
      cell: (row) => <NamedChips row={row} replicas={rest(row)} />
    }
  ]
}

const NamedChips = ({ replicas, row }: { readonly row: Row; readonly replicas: ReadonlyArray<Replica> }) => (
  <>
    {replicas
      .toSorted((a, b) => byName(placeOf(a), placeOf(b)))
      .map((replica) => (
        <Chip key={replica.name} row={row} replica={replica} isNamed />
      ))}
  </>
)

const nodeTones: Record<Node["state"], Tone> = {
  up: "good",
  draining: "info",
  restarting: "info",
  unreachable: "warn",
  failing: "warn",
  dead: "bad"
}

const Share = ({ node: { problem, replicas, state } }: { readonly node: Node }) => (
  <small title={problem}>
    {state !== "up" && <Badge tone={nodeTones[state]}>{state}</Badge>}{" "}
    {replicas === 0 ? "empty" : counted(replicas, "replica")}
  </small>
)

const Cell = ({ node, row }: { readonly row: Row; readonly node: string }) => {
  const here = row.replicas.filter((replica) => replica.node === node)
  return here.length === 0 && row.planned?.to === node ? (
    <span class="chip idle is-tentative">planned</span>
  ) : (
    <>
      {here.map((replica) => (
        <Chip key={replica.name} row={row} replica={replica} />
      ))}
    </>
  )
}

/** A replica's word, and the classes that draw it. */
const lookOf = ({ health, isUp, node, role }: Replica, { move }: Row): readonly [string, string] => {
  if (role === "stray") return ["stray", "idle is-tentative"]
  if (role === "new" || role === "learner") return [role, "good is-tentative"]
  if (health && isNotable(health)) return [health.state, health.state === "unstable" ? "warn" : "bad"]
  if (!isUp) return ["down", "bad"]
  if (role === "leader") return [role, "info is-leading"]
  return node !== undefined && move?.from === node ? ["leaving", "warn"] : [role, "info"]
}

interface ChipProps {
  readonly row: Row
  readonly replica: Replica
  /** Whether it names its node, because no column does. */
  readonly isNamed?: boolean
}

const Chip = ({ isNamed = false, replica, row }: ChipProps) => {
  const [word, classes] = lookOf(replica, row)
  return (
    <>
      <span class={`chip ${classes}`} title={`${replica.name} ${replica.url ?? ""}`}>
        {isNamed && <Name>{placeOf(replica)}</Name>} {word}
      </span>{" "}
    </>
  )
}

const groupTones: Record<Group["state"], Tone> = {
  ok: "good",
  moving: "info",
  degraded: "warn",
  unavailable: "bad",
  unmanaged: "idle"
}

const routeOf = ({ from, to }: Route) =>
  from === undefined ? `add on ${to}` : to === undefined ? `remove from ${from}` : `${from} → ${to}`

const Progress = ({ isAdvice, row }: { readonly row: Row; readonly isAdvice: boolean }) => {
  const { move, planned, problem, state } = row
  const isOld = ageIfStale(useReplicas()) !== undefined
  const details = [
    problem,
    ...row.replicas.map(({ kept }) => kept),
    ...row.replicas.map((one) => one.health && isNotable(one.health) && describeHealth(placeOf(one), one.health)),
    move && `${move.step} · ${duration(move.ageMs)}`,
    planned && `${isAdvice ? "advised" : "next"}: ${routeOf(planned)}`
  ]
  return (
    <>
      <State tone={isOld ? "idle" : groupTones[state]}>
        {isOld && "was "}
        {move === undefined ? state : routeOf(move)}
      </State>{" "}
      <span class="why labels">{details.filter(Boolean).join(" · ")}</span>
      <div class="on-phone">
        <NamedChips row={row} replicas={row.replicas} />
      </div>
    </>
  )
}
