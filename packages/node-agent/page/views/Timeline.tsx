/** Members' states, leaders and moves over time, each with its reason. */
import { useState } from "preact/hooks"

import type { HistoryReport } from "../../src/features/groups/responses.ts"
import type { AgentEvent } from "../../src/runtime/events/AgentEvent.ts"
import {
  fromEvents,
  fromHistory,
  fromShards,
  type Happening,
  type Stretch,
  stretchesOfAgentsLeaders,
  stretchesOfLeaders,
  stretchesOfMember
} from "../cluster/happenings.ts"
import { nameOf } from "../cluster/placement.ts"
import { type Status, useMembers, useShards, useStore } from "../cluster/readings.ts"
import { byName, Card, duration, moment, Name, Note, serverTime, Table, tick, useReading } from "../kit.ts"

/** The page holds the latest events and nothing else, so its memory does not grow. */
const eventsMax = 300

/** The lanes, and the list. */
export const Timeline = ({ status }: { readonly status: Status }) => {
  const recent = useReading<{ readonly events: ReadonlyArray<AgentEvent> }>(
    `v1/events/recent?limit=${eventsMax}`,
    10_000
  )
  const history = useReading<HistoryReport>("v1/history?limit=200", 10_000)
  const shards = useShards()
  const names = new Map(
    useStore().data?.groups.flatMap(({ replicas }) => replicas.map((replica) => [replica.id, nameOf(replica)]))
  )
  const named = (id: string) => names.get(id) ?? id
  const events = recent.data?.events ?? []
  const withNames = (change: HistoryReport["changes"][number]) =>
    change.group === undefined
      ? change
      : { ...change, to: named(change.to), ...(change.from !== undefined && { from: named(change.from) }) }
  const changes = (history.data?.changes ?? []).map(withNames)
  const happenings = [
    ...fromEvents(events, history.data?.changes),
    ...fromHistory(changes),
    ...fromShards(shards.data?.spaces ?? [], serverTime(shards.atMs ?? 0))
  ]
  return (
    <>
      <Lanes events={events} changes={changes} uptimeMs={status.uptimeMs} />
      <Card title="What happened" about={`as ${status.node} saw it, newest first`} from={recent}>
        <List happenings={happenings.toReversed().toSorted((a, b) => b.atMs - a.atMs)} />
      </Card>
    </>
  )
}

/** "40 s ago", with the agent's time on hover. */
export const Ago = ({ atMs }: { readonly atMs: number }) => (
  <span class="when" title={moment(atMs)}>
    {duration(serverTime(tick.value) - atMs)} ago
  </span>
)

const List = ({ happenings }: { readonly happenings: ReadonlyArray<Happening> }) => (
  <Table
    of="events"
    rows={happenings}
    keyOf={({ key }) => key}
    textOf={({ kind, what, why }) => `${kind} ${what} ${why}`}
    columns={[
      { title: "When", cell: ({ atMs }) => <Ago atMs={atMs} /> },
      { title: "Kind", kind: "minor", cell: ({ kind }) => <span class="why">{kind}</span> },
      {
        title: "What and why",
        kind: "wide",
        cell: ({ tone, what, why }) => (
          <Note tone={tone}>
            {what}
            {why !== "" && <span class="why"> · {why}</span>}
          </Note>
        )
      }
    ]}
  />
)

const windows = { "5 min": 300_000, "1 h": 3_600_000, "24 h": 86_400_000 }

interface Lane {
  readonly name: string
  readonly isLeader: boolean
  readonly stretches: ReadonlyArray<Stretch<string>>
}

interface LanesProps {
  readonly events: ReadonlyArray<AgentEvent>
  readonly changes: HistoryReport["changes"]
  readonly uptimeMs: number
}

/** Of many groups, those whose leaders changed last get a lane. */
const groupLanesMax = 4

const Lanes = ({ changes, events, uptimeMs }: LanesProps) => {
  const members = useMembers()
  const [chosenMs, choose] = useState(uptimeMs < 600_000 ? windows["5 min"] : windows["1 h"])
  const nowMs = serverTime(members.atMs ?? 0)
  const spanMs = Math.min(chosenMs, Math.max(60_000, nowMs - Date.parse(changes[0]?.at ?? "") || 0, uptimeMs))
  const seen = stretchesOfAgentsLeaders(events)
  const groups = [...new Set(changes.map(({ group }) => group).toReversed())].slice(0, groupLanesMax)
  const lanes: ReadonlyArray<Lane> = [
    ...groups
      .toSorted((a = "", b = "") => byName(a, b))
      .map((group) => ({
        name: group === undefined ? "Agents' leader" : `Leader of ${group}`,
        isLeader: true,
        stretches:
          group === undefined && seen.length > 0
            ? seen
            : stretchesOfLeaders(
                changes.filter((change) => change.group === group),
                nowMs - uptimeMs
              )
      })),
    ...(members.data?.members.toSorted((a, b) => byName(a.id, b.id)) ?? []).map((member) => ({
      name: member.id,
      isLeader: false,
      stretches: stretchesOfMember(member, events, nowMs)
    }))
  ]
  if (members.failure?.status === 404) return null
  return (
    <Card
      title="Leaders and members"
      from={members}
      actions={Object.entries(windows).map(([label, ms]) => (
        <button key={label} aria-pressed={ms === chosenMs} onClick={() => choose(ms)}>
          {label}
        </button>
      ))}
    >
      <Table
        of="lanes"
        rows={lanes}
        pageSize={14}
        keyOf={({ isLeader, name }) => `${isLeader} ${name}`}
        textOf={({ name, stretches }) => `${name} ${stretches.map(({ value }) => value).join(" ")}`}
        columns={[
          { title: "Who", cell: ({ name }) => <Name>{name}</Name> },
          {
            title: `The last ${duration(spanMs)}, until now`,
            below: <Axis fromMs={nowMs - spanMs} toMs={nowMs} />,
            kind: "wide",
            cell: (lane) => <Strip lane={lane} fromMs={nowMs - spanMs} toMs={nowMs} />
          }
        ]}
      />
    </Card>
  )
}

/** Seconds between two marks of the axis: the first that gives at most five marks. */
const axisSteps = [15, 30, 60, 300, 900, 1800, 3600, 3 * 3600, 6 * 3600]

/** Round times of day, in the browser's time zone. */
const Axis = ({ fromMs, toMs }: { readonly fromMs: number; readonly toMs: number }) => {
  const stepMs = 1000 * (axisSteps.find((step) => 5000 * step >= toMs - fromMs) ?? 6 * 3600)
  const offsetMs = 60_000 * new Date(toMs).getTimezoneOffset()
  const firstMs = Math.ceil((fromMs - offsetMs) / stepMs) * stepMs + offsetMs
  const marks = Array.from(
    { length: Math.floor((toMs - firstMs) / stepMs) + 1 },
    (_, index) => firstMs + index * stepMs
  )
  const format = new Intl.DateTimeFormat(undefined, {
    timeStyle: stepMs < 60_000 ? "medium" : "short",
    hourCycle: "h23"
  })
  return (
    <span class="axis">
      {marks.map((atMs) => (
        <time key={atMs} style={{ left: `${(100 * (atMs - fromMs)) / (toMs - fromMs)}%` }}>
          {format.format(atMs)}
        </time>
      ))}
    </span>
  )
}

const Strip = ({
  fromMs,
  lane: { isLeader, stretches },
  toMs
}: {
  readonly lane: Lane
  readonly fromMs: number
  readonly toMs: number
}) => {
  const shareOf = (atMs: number) => Math.min(99.5, Math.max(0, (100 * (atMs - fromMs)) / (toMs - fromMs)))
  return (
    <span class="lane">
      {stretches.map(({ fromMs: startMs, value, why }, index) => {
        const endMs = stretches[index + 1]?.fromMs ?? Infinity
        const left = shareOf(startMs)
        const right = endMs === Infinity ? 100 : shareOf(endMs)
        return (
          endMs > fromMs && (
            <span
              key={index}
              class={isLeader ? (value === "no leader" ? "is-suspect" : "is-leader") : `is-${value}`}
              style={{ left: `${left}%`, width: `${right - left}%` }}
              title={`${value} from ${moment(startMs)}: ${why}`}
            >
              <span class={right - left < 6 ? "unseen" : undefined}>{value}</span>
            </span>
          )
        )
      })}
    </span>
  )
}
