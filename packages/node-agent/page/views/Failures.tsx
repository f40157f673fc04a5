/**
 * Which replicas would remain after the loss of each host and zone. Whether a failover would work is for `ok-to-stop`
 * to say.
 */
import { fewOf } from "@coterie/election/rules"

import { onlyGroup } from "../../src/core/groupPhrase.ts"
import type { DomainLoss } from "../../src/engines/core/diagnose.ts"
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
      about={`enough replicas remain in ${whole(harmless)} of ${whole(losses.length)} cases`}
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

const named = (titles: ReadonlyArray<string>) =>
  fewOf(titles.map((title) => (title === `group ${onlyGroup}` ? "the engine" : title)))

const effectOf = ({ loses, stops }: DomainLoss) => {
  if (stops.length === 0) return <State tone="good">enough replicas remain</State>
  const lost = new Set(loses)
  const halted = stops.filter((group) => !lost.has(group))
  const effects = [
    loses.length > 0 && `every replica of ${named(loses)} is lost`,
    halted.length > 0 && `${named(halted)} ${halted.length === 1 ? "stops" : "stop"}`
  ]
  return <State tone={loses.length > 0 ? "bad" : "warn"}>{effects.filter(Boolean).join("; ")}</State>
}
