/** What is under way, how far it is and what it waits for; and what operators have decided. */
import { shellLine } from "@coterie/election/rules"
import type { ComponentChildren } from "preact"
import { useRef } from "preact/hooks"

import type { DecommissionsReport, Progress } from "../../src/features/decommission/responses.ts"
import { nameOfPin } from "../../src/features/drain/core/pins.ts"
import type { NodeDrainReport } from "../../src/features/drain/responses.ts"
import type { BalanceRunReport } from "../../src/features/rebalancer/responses.ts"
import { drainPath, type Status, useSteering } from "../cluster/readings.ts"
import {
  Bar,
  Card,
  counted,
  duration,
  Empty,
  Name,
  Note,
  sentence,
  State,
  sum,
  Table,
  type Tone,
  useReading,
  whole
} from "../kit.ts"
import { describeHolds, DrainNotes, stopPlan } from "../steering/changes.tsx"
import { Propose } from "../steering/Confirm.tsx"
import { DrainButton } from "./Nodes.tsx"
import { Paused } from "./Overview.tsx"
import { Ago } from "./Timeline.tsx"

/** Each drain is a request of its own. */
const drainsShown = 10

/** A card for each operation. */
export const Operations = ({ status }: { readonly status: Status }) => {
  const leaving = useReading<typeof DecommissionsReport.Type>("v1/decommissions")
  const run = useReading<BalanceRunReport>(status.valkey === undefined ? undefined : "v1/balance/run").data
  const { drained = [], pausedUntil } = status.decided ?? {}
  const operations = leaving.data?.operations.toReversed() ?? []
  const hasRun = run !== undefined && run.state !== "none"
  return (
    <>
      {pausedUntil !== undefined && (
        <Card title="Pause">
          <Paused until={pausedUntil} />
        </Card>
      )}
      {leaving.failure !== undefined && leaving.failure.status !== 404 && <Card title="Replacements" from={leaving} />}
      {operations.map((operation) => (
        <Leaving key={operation.member} operation={operation} />
      ))}
      {hasRun && <SlotRun run={run} />}
      {drained.slice(0, drainsShown).map((node) => (
        <Drain key={node} node={node} />
      ))}
      {drained.length > drainsShown && (
        <Empty>Also draining or drained: {drained.slice(drainsShown).join(", ")}.</Empty>
      )}
      {drained.length + operations.length === 0 && !hasRun && (
        <Card title="Operations">
          <Empty>Nothing is under way. Drains, replacements and moves of slots appear here.</Empty>
        </Card>
      )}
      <Decisions />
    </>
  )
}

interface AdvanceProps {
  readonly done: number
  readonly total: number
  readonly etaMs: number | undefined
  readonly children: ComponentChildren
}

const Advance = ({ children, done, etaMs = 0, total }: AdvanceProps) => (
  <Bar value={total === 0 ? 1 : done} max={Math.max(1, total)} tone={done >= total ? "good" : "info"}>
    {children}
    {etaMs > 0 && done < total && <span class="why"> · about {duration(etaMs)} to go</span>}
  </Bar>
)

const Drain = ({ node }: { readonly node: string }) => {
  const reading = useReading<NodeDrainReport>(drainPath(node), 2000)
  const { etaMs, holds = [] } = reading.data ?? {}
  const left = sum(holds.map(({ count = 1 }) => count))
  // The API tells only what is left, so the bar starts from the most that this view has seen.
  const most = useRef(0)
  most.current = Math.max(most.current, left)
  const [tone, state]: readonly [Tone, string] =
    holds.length === 0
      ? ["good", "empty"]
      : holds.every(({ stays }) => stays !== undefined)
        ? ["warn", "stuck"]
        : ["info", "draining"]
  return (
    <Card
      title={
        <>
          Drain of <Name>{node}</Name>
        </>
      }
      about={reading.data && <State tone={tone}>{state}</State>}
      actions={<DrainButton node={node} isDrained />}
      from={reading}
    >
      <div class="body">
        {holds.length > 0 && (
          <Advance done={most.current - left} total={most.current} etaMs={etaMs}>
            {whole(left)} left
          </Advance>
        )}
        <p>{holds.length === 0 ? `Nothing is left on ${node}.` : `Still there: ${describeHolds(holds)}.`}</p>
        {reading.data && <DrainNotes report={reading.data} />}
      </div>
    </Card>
  )
}

const tones: Record<Progress["state"] | BalanceRunReport["state"], Tone> = {
  none: "idle",
  planned: "idle",
  running: "info",
  cancelling: "warn",
  done: "good",
  cancelled: "idle",
  stopped: "warn"
}

/** The plan for the slots that is being carried out, or was last. */
export const SlotRun = ({
  run: { etaMs, failures, moved, slots, state, waitingFor }
}: {
  readonly run: BalanceRunReport
}) => (
  <Card
    title="Moving slots"
    about={<State tone={tones[state]}>{state}</State>}
    actions={state === "running" && <Propose change={stopPlan}>Stop</Propose>}
  >
    <div class="body">
      <Advance done={moved} total={slots} etaMs={etaMs}>
        {whole(moved)} of {counted(slots, "slot")} moved
      </Advance>
      {waitingFor !== undefined && <Note tone="info">Waiting: {sentence(waitingFor)}</Note>}
      {failures.slice(0, 6).map((failure) => (
        <Note key={failure} tone="warn">
          {sentence(failure)}
        </Note>
      ))}
    </div>
  </Card>
)

const Leaving = ({ operation }: { readonly operation: Progress }) => {
  const { changes, etaMs, member, replacement, state, stepsDone, stepsTotal } = operation
  return (
    <Card
      title={
        replacement === undefined ? (
          <>
            Decommission of <Name>{member}</Name>
          </>
        ) : (
          <>
            Replacement of <Name>{member}</Name> by <Name>{replacement}</Name>
          </>
        )
      }
      about={<State tone={tones[state]}>{state}</State>}
    >
      <div class="body">
        <Advance done={stepsDone} total={stepsTotal} etaMs={etaMs}>
          {stepsDone} of {counted(stepsTotal, "step")}
        </Advance>
        <NextSteps operation={operation} />
        {changes.length > 0 && (
          <details>
            <summary>{counted(changes.length, "change")} so far</summary>
            {changes.map((change, index) => (
              <p key={index}>{sentence(change)}</p>
            ))}
          </details>
        )}
      </div>
    </Card>
  )
}

const NextSteps = ({
  operation: { blockers, followUps, start, waitsFor, warnings }
}: {
  readonly operation: Progress
}) => (
  <>
    {waitsFor !== undefined && <Note tone="info">Waiting for {sentence(waitsFor)}</Note>}
    {blockers.map(({ problem, remedy }) => (
      <Note key={problem} tone="bad">
        {problem}: {sentence(remedy)}
      </Note>
    ))}
    {warnings.map((warning) => (
      <Note key={warning} tone="warn">
        {sentence(warning)}
      </Note>
    ))}
    {start !== undefined && (
      <>
        <p>Start {start.name} with this command:</p>
        <pre>{shellLine(start.command)}</pre>
        {start.notes.map((note) => (
          <p key={note} class="why">
            {sentence(note)}
          </p>
        ))}
      </>
    )}
    {followUps.map((step) => (
      <Note key={step} tone="idle">
        Left for you: {sentence(step)}
      </Note>
    ))}
  </>
)

const Decisions = () => {
  const steering = useSteering()
  const { pins = [], record = [] } = steering.data ?? {}
  if (steering.failure?.status === 404) return null
  return (
    <>
      {pins.length > 0 && (
        <Card title="Pins" from={steering}>
          {pins.slice(0, 20).map((pin) => (
            <Note key={`${pin.space} ${pin.shard}`} tone="idle">
              {nameOfPin(pin)} is pinned to {pin.node}.
            </Note>
          ))}
          {pins.length > 20 && <p class="foot">{pins.length - 20} more; coterie drain lists all.</p>}
        </Card>
      )}
      <Card title="What operators decided" from={steering}>
        <Table
          of="decisions"
          rows={record.toReversed()}
          keyOf={({ at, decision }) => `${at} ${decision}`}
          columns={[
            { title: "When", cell: ({ at }) => <Ago atMs={Date.parse(at)} /> },
            { title: "Decision", kind: "wide", cell: ({ decision }) => decision }
          ]}
        />
      </Card>
    </>
  )
}
