/** What `coterie dev` adds to the page: the times of real writes, and buttons that hurt its nodes. */
import "uplot/dist/uPlot.min.css"
import { useEffect, useRef } from "preact/hooks"
import Plot from "uplot"

import type { Fault } from "../../src/dev/core/demoState.ts"
import type { ShowroomReport } from "../../src/dev/core/faults.ts"
import { ask, Card, failureOf, millis, readAgain, sentence, Table, useReading } from "../kit.ts"
import { latestOutcome } from "../steering/Confirm.tsx"

/** Whether `coterie dev` served this page. An agent has no routes for any of this. */
export const isShowroom = "showroom" in document.body.dataset

const useShowroom = () => useReading<ShowroomReport>("dev/state", 1000)

const buttons: ReadonlyArray<readonly [Fault, label: string, title: string]> = [
  ["killed", "Kill", "Crash"],
  ["stopped", "Stop", "Freeze"],
  ["cut", "Cut", "Isolate"],
  ["slow", "Slow", "+120\u00A0ms"],
  ["busy", "Heat", "6 × load"]
]

/** The page tells its reader to start a dead node. */
const labelOf = (label: string, faults: ReadonlyArray<Fault>): string =>
  label === "Kill" && faults.includes("killed") ? "Start" : label

const set = (node: string, fault: Fault, isOn: boolean) =>
  ask(`dev/nodes/${node}/${fault}`, { method: isOn ? "POST" : "DELETE" }).then(readAgain, (error: unknown) => {
    latestOutcome.value = {
      tone: "bad",
      text: `Could not ${isOn ? "begin" : "end"} that fault on ${node}: ${sentence(failureOf(error).message)}`
    }
  })

/** A switch for each node and fault. */
export const Showroom = () => {
  const reading = useShowroom()
  return (
    <Card title="Break something" about="click again to undo" from={reading}>
      <Table
        of="nodes of the demo"
        rows={reading.data?.nodes ?? []}
        keyOf={({ id }) => id}
        columns={[
          { title: "Node", cell: ({ id }) => id },
          ...buttons.map(([fault, label, title]) => ({
            title,
            cell: ({ faults, id }: ShowroomReport["nodes"][number]) => (
              <button
                aria-label={`${labelOf(label, faults)} ${id}`}
                aria-pressed={faults.includes(fault)}
                onClick={() => void set(id, fault, !faults.includes(fault))}
              >
                {labelOf(label, faults)}
              </button>
            )
          }))
        ]}
      />
    </Card>
  )
}

/** The median time of the demo's writes, second by second. */
export const Writes = () => {
  const reading = useShowroom()
  const { failedWrites = 0, writeMs = [] } = reading.data ?? {}
  const latest = writeMs.slice(-3).findLast((ms) => ms !== null)
  return (
    <Card
      title="Real writes"
      about={`with the trip from a near node${failedWrites > 0 ? ` · ${failedWrites} failed` : ""}`}
      actions={<strong class="figure">{latest === undefined ? "none acknowledged" : millis(latest)}</strong>}
      from={reading}
    >
      <Chart values={writeMs} />
    </Card>
  )
}

const Chart = ({ values }: { readonly values: ShowroomReport["writeMs"] }) => {
  const box = useRef<HTMLDivElement>(null)
  const plot = useRef<Plot>(undefined)
  useEffect(() => {
    const element = box.current
    if (element === null) return
    const made = (plot.current = new Plot(optionsFor(element), [[], []], element))
    const sizes = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: element.clientHeight }))
    sizes.observe(element)
    return () => (sizes.disconnect(), made.destroy())
  }, [])
  useEffect(() => plot.current?.setData([values.map((_, index) => index + 1 - values.length), [...values]]), [values])
  return <div class="chart" ref={box} role="img" aria-label="The time of writes over the last two minutes" />
}

/** A canvas knows no CSS variables, so the colours are read from the element at each drawing. */
const optionsFor = (element: HTMLElement): Plot.Options => {
  const style = getComputedStyle(element)
  const axis = { stroke: () => style.color, font: `11px ${style.fontFamily}`, ticks: { show: false } }
  return {
    width: element.clientWidth,
    height: element.clientHeight,
    legend: { show: false },
    cursor: { show: false },
    scales: {
      x: { time: false, range: (_, oldest) => [Math.min(-20, oldest), 0] },
      y: { range: (_, __, max) => [0, Math.max(10, max * 1.1)] }
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: 80,
        grid: { show: false },
        values: (_, seconds) => seconds.map((at) => (at === 0 ? "now" : `${-at} s ago`))
      },
      {
        ...axis,
        size: 58,
        space: 40,
        grid: { stroke: () => style.borderColor, width: 1 },
        values: (_, times) => times.map((ms) => `${ms} ms`)
      }
    ],
    series: [{}, { stroke: () => style.caretColor, fill: "rgb(70 120 230 / 0.12)", width: 2, points: { show: false } }]
  }
}
