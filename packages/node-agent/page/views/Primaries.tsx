/** Where the primary of each shard sits, why, and which failovers would help. */
import type { PrimariesReport } from "../../src/features/groups/responses.ts"
import { Card, Name, Note, sentence, Table, useReading } from "../kit.ts"
import { failOver } from "../steering/changes.tsx"
import { Propose } from "../steering/Confirm.tsx"

/** The timeline shows past failovers. */
export const Primaries = () => {
  const reading = useReading<PrimariesReport>("v1/primaries", 10_000)
  const { groups = [], mode, wanted = [] } = reading.data ?? {}
  return (
    <Card title="Placement of primaries" about={mode === undefined ? undefined : `mode ${mode}`} from={reading}>
      {wanted.slice(0, 1).map(({ from, reason, to }) => (
        <Note key={to} tone="warn">
          {sentence(`${to} should take over from ${from}, because ${reason}`)}
        </Note>
      ))}
      <Table
        of="shards"
        rows={groups}
        keyOf={({ group }) => group}
        textOf={({ sentences }) => sentences.join(" ")}
        columns={[
          { title: "Shard", cell: ({ group }) => <Name>{group}</Name> },
          {
            title: "Where and why",
            kind: "wide",
            cell: ({ sentences }) => <span class="why">{sentences.map(sentence).join(" ")}</span>
          },
          {
            title: "Change",
            cell: ({ group, leader, promotable }) =>
              promotable.length > 0 && (
                <Propose change={failOver(group, leader, promotable)} name={`Fail over shard ${group}`}>
                  Fail over
                </Propose>
              )
          }
        ]}
      />
    </Card>
  )
}
