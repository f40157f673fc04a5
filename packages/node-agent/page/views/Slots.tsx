/** The primaries of a Valkey Cluster with their slots and memory, before and after the plan. */
import { formatBytes } from "@coterie/election/rules"
import { useEffect, useState } from "preact/hooks"

import type { ValkeyShardReport } from "../../src/engines/valkey/report/responses.ts"
import type { BalanceReport, BalanceRunReport } from "../../src/features/rebalancer/responses.ts"
import { useStore } from "../cluster/readings.ts"
import {
  Badge,
  Bar,
  byName,
  Card,
  type Column,
  counted,
  Empty,
  type Failure,
  failureOf,
  fromTo,
  largest,
  Name,
  Note,
  sentence,
  sum,
  Table,
  useReading,
  whole
} from "../kit.ts"
import { applyPlan, askForPlan } from "../steering/changes.tsx"
import { Propose } from "../steering/Confirm.tsx"
import { SlotRun } from "./Operations.tsx"
import { Primaries } from "./Primaries.tsx"
import { Ago } from "./Timeline.tsx"

interface Planned {
  readonly plan?: BalanceReport
  readonly failure?: Failure
}

/** Planning measures every server, so it runs only when the view opens, when the slots have changed, and on request. */
const usePlan = (layout: string | undefined): readonly [Planned, () => void] => {
  const [planned, setPlanned] = useState<Planned>({})
  const [round, setRound] = useState(0)
  useEffect(() => {
    let isCurrent = true
    setPlanned({})
    if (layout !== undefined)
      askForPlan().then(
        (plan) => isCurrent && setPlanned({ plan }),
        (error: unknown) => isCurrent && setPlanned({ failure: failureOf(error) })
      )
    return () => void (isCurrent = false)
  }, [layout, round])
  return [planned, () => setRound(round + 1)]
}

const addressOf = ({ id, servers }: ValkeyShardReport): string => servers[0]?.address ?? id

/** The cards of a Valkey Cluster. */
export const Slots = () => {
  const store = useStore()
  const run = useReading<BalanceRunReport>("v1/balance/run").data
  const shards = store.data?.valkey?.shards.toSorted((a, b) => byName(addressOf(a), addressOf(b))) ?? []
  const isMoving = run?.state === "running"
  const layout = shards.map((shard) => `${addressOf(shard)} ${shard.slots} ${shard.draining}`).join()
  const [planned, planAgain] = usePlan(isMoving || shards.length === 0 ? undefined : layout)
  return (
    <>
      {isMoving ? <SlotRun run={run} /> : <Plan planned={planned} planAgain={planAgain} />}
      <Card title="Slots" about={counted(shards.length, "primary", "primaries")} from={store}>
        <Table
          of="primaries"
          rows={shards}
          keyOf={({ id }) => id}
          textOf={(shard) => `${addressOf(shard)} ${shard.servers[0]?.agents.join(" ")}`}
          columns={columnsOf(shards, planned.plan?.moves ?? [])}
        />
      </Card>
      <Primaries />
    </>
  )
}

const Plan = ({
  planAgain,
  planned: { failure, plan }
}: {
  readonly planned: Planned
  readonly planAgain: () => void
}) => {
  const slots = sum(plan?.moves.map(({ count }) => count) ?? [])
  return (
    <Card
      title="Plan"
      about={
        plan && (
          <>
            {slots === 0 ? "moves no slot" : `moves ${counted(slots, "slot")}`} · measured{" "}
            <Ago atMs={Date.parse(plan.asOf)} />
          </>
        )
      }
      actions={
        <>
          <button onClick={planAgain}>Measure again</button>
          {slots > 0 && (
            <Propose change={applyPlan} isPrimary>
              Apply the plan
            </Propose>
          )}
        </>
      }
    >
      {failure !== undefined && <Note tone="warn">No plan: {sentence(failure.message)}</Note>}
      {plan === undefined ? (
        failure === undefined && <Empty>Measuring the servers. This takes a few seconds…</Empty>
      ) : (
        <Balance plan={plan} />
      )}
    </Card>
  )
}

const loadNames: Record<string, string> = {
  cpu: "Processor time",
  bytes: "Traffic",
  keys: "Keys",
  memory: "Memory"
}

const percent = (ratio: number): string => `${whole(100 * ratio)} %`

const Balance = ({ plan: { balance, hot, obstacle } }: { readonly plan: BalanceReport }) => (
  <>
    {obstacle !== undefined && <Note tone="warn">Slots cannot be moved now: {sentence(obstacle)}</Note>}
    {hot.slice(0, 6).map((text) => (
      <Note key={text} tone="warn">
        {sentence(text)}
      </Note>
    ))}
    <div class="shares">
      {balance.map(({ after, before, load }) => (
        <p key={load}>
          <span class="why">{loadNames[load] ?? load}</span>
          {before === 0 ? (
            <strong class="why">negligible</strong>
          ) : (
            <strong>{fromTo(percent(before), percent(after))}</strong>
          )}
        </p>
      ))}
    </div>
    <p class="foot">The load of the busiest primary, now → after the plan. 100 % is a fair share.</p>
  </>
)

/** What the moves add to each primary; negative where they take away. */
const gainsBy = (moves: BalanceReport["moves"]) => {
  const gains = new Map<string, { slots: number; bytes: number }>()
  for (const { bytes: size = 0, count, from, to } of moves)
    for (const [node, sign] of [
      [from, -1],
      [to, 1]
    ] as const) {
      const before = gains.get(node) ?? { slots: 0, bytes: 0 }
      gains.set(node, { slots: before.slots + sign * count, bytes: before.bytes + sign * size })
    }
  return (shard: ValkeyShardReport) => gains.get(addressOf(shard)) ?? { slots: 0, bytes: 0 }
}

const columnsOf = (
  shards: ReadonlyArray<ValkeyShardReport>,
  moves: BalanceReport["moves"]
): ReadonlyArray<Column<ValkeyShardReport>> => {
  const gainOf = gainsBy(moves)
  const slotsMax = largest(shards.map((shard) => shard.slots + Math.max(0, gainOf(shard).slots)))
  const memoryMax = largest(shards.map(({ servers: [primary] }) => primary?.usedBytes ?? 0))
  const planned = moves.length > 0 ? ", now → planned" : ""
  return [
    { title: "Primary", cell: (shard) => <Primary shard={shard} /> },
    {
      title: "Zone",
      kind: "minor",
      when: shards.some(({ servers }) => servers[0]?.zone !== undefined),
      cell: ({ servers }) => <Name>{servers[0]?.zone ?? ""}</Name>
    },
    { title: "Which slots", kind: "minor", cell: ({ ranges }) => <Ranges ranges={ranges} /> },
    {
      title: `Slots${planned}`,
      cell: (shard) => {
        const after = shard.slots + gainOf(shard).slots
        return (
          <span class="long">
            <Bar value={shard.slots} after={after} max={slotsMax}>
              {fromTo(whole(shard.slots), whole(after))}
            </Bar>
          </span>
        )
      }
    },
    {
      title: `Memory${planned}`,
      cell: (shard) => <Memory shard={shard} gain={gainOf(shard).bytes} max={memoryMax} />
    },
    {
      title: "Keys",
      kind: "number minor",
      cell: ({ servers }) => (servers[0]?.keys === undefined ? "" : whole(servers[0].keys))
    },
    {
      title: "Replicas",
      kind: "number minor",
      cell: ({ servers: [, ...replicas] }) => {
        const following = replicas.filter(({ answers, replicating }) => answers && replicating !== false).length
        return following === replicas.length ? (
          following
        ) : (
          <Badge tone="warn">
            {following} of {replicas.length}
          </Badge>
        )
      }
    }
  ]
}

const Primary = ({ shard }: { readonly shard: ValkeyShardReport }) => (
  <>
    <Name>{addressOf(shard)}</Name>
    {shard.servers[0]?.answers === false && <Badge tone="bad">does not answer</Badge>}
    {shard.draining === true && <Badge tone="info">draining</Badge>}
  </>
)

const Memory = ({
  gain,
  max,
  shard
}: {
  readonly shard: ValkeyShardReport
  readonly gain: number
  readonly max: number
}) => {
  const { maxBytes, usedBytes } = shard.servers[0] ?? {}
  if (usedBytes === undefined) return null
  const after = Math.max(0, usedBytes + gain)
  const isFull = maxBytes !== undefined && usedBytes > 0.9 * maxBytes
  return (
    <span class="longer">
      <Bar value={usedBytes} after={after} max={maxBytes ?? max} tone={isFull ? "warn" : "info"}>
        {fromTo(formatBytes(usedBytes), formatBytes(after))}
        {maxBytes !== undefined && <span class="why"> of {formatBytes(maxBytes)}</span>}
      </Bar>
    </span>
  )
}

/** One path, however scattered the slots are. */
const Ranges = ({ ranges }: Pick<ValkeyShardReport, "ranges">) => (
  <svg
    class="ranges"
    viewBox="0 0 16384 1"
    preserveAspectRatio="none"
    role="img"
    aria-label={counted(ranges.length, "range")}
  >
    <path d={ranges.map(({ first, last }) => `M${first} 0H${last + 1}V1H${first}Z`).join("")} />
  </svg>
)
