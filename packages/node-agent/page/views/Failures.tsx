/** What the loss of each host and zone would do to the engine, as things are now. */
import { fewOf } from "@coterie/election/rules"

import type { DomainLoss } from "../../src/runtime/engines/core/diagnose.ts"
import type { useStore } from "../cluster/readings.ts"
import { Card, Name, State, Table, whole } from "../kit.ts"

/** Left out while no host or zone is known. */
export const Failures = ({ store }: { readonly store: ReturnType<typeof useStore> }) => {
  const losses = store.data?.losses ?? []
  if (losses.length === 0) return null
  const harmless = losses.filter(({ stops }) => stops.length === 0).length
  return (
    <Card
      title="If one host or zone fails"
      about={`the engine survives ${whole(harmless)} of ${whole(losses.length)}`}
      from={store}
    >
      <Table
        of="hosts and zones"
        rows={losses}
        pageSize={8}
        keyOf={({ kind, members, name }) => `${kind} ${name} ${members.join(" ")}`}
        columns={[
          { title: "Place", cell: ({ kind, name }) => <Name>{`${kind} ${name}`}</Name> },
          { title: "Members", kind: "minor", cell: ({ members }) => <Name>{fewOf(members)}</Name> },
          { title: "Effect", kind: "wide", cell: effectOf }
        ]}
      />
    </Card>
  )
}

const effectOf = ({ loses, stops }: DomainLoss) => {
  if (stops.length === 0) return <State tone="good">everything goes on</State>
  const lost = new Set(loses)
  const halted = stops.filter((group) => !lost.has(group))
  const effects = [
    loses.length > 0 && `every replica of ${fewOf(loses)} is lost`,
    halted.length > 0 && `${fewOf(halted)} ${halted.length === 1 ? "stops" : "stop"}`
  ]
  return <State tone={loses.length > 0 ? "bad" : "warn"}>{effects.filter(Boolean).join("; ")}</State>
}
