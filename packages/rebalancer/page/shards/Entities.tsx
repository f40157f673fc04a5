/** The keys of one kind that are stuck or failing. */
import type { EntitiesReport } from "../../src/shards/api/ShardsApi.ts"
import { showKey } from "../../src/shards/core/showKey.ts"
import { type Reading, useReading } from "../data/reading.ts"
import { counted, sentence, whole } from "../parts/format.ts"
import { Name, Note, State } from "../parts/marks.tsx"
import { Table } from "../parts/Table.tsx"

/** One request serves all kinds. */
export const useEntities = (): Reading<EntitiesReport> => useReading<EntitiesReport>("v1/entities", 3000)

/** Nothing for a kind without entities. */
export const Entities = ({ kindName }: { readonly kindName: string }) => {
  const { data, failure } = useEntities()
  const kind = data?.kinds.find(({ name }) => name === kindName)
  const unread = data?.unread.filter((one) => one.space === kindName) ?? []
  if (kind === undefined && unread.length === 0) return null
  const count = kind === undefined ? 0 : kind.stuck + kind.failing
  return (
    <>
      {failure !== undefined && <Note tone="warn">The entities may be out of date: {sentence(failure.message)}</Note>}
      {unread.slice(0, 3).map(({ node, reason }) => (
        <Note key={node} tone="warn">
          Entities not read{node !== undefined && ` on ${node}`}: {sentence(reason)}
        </Note>
      ))}
      {unread.length > 3 && <Note tone="warn">Entities not read on {counted(unread.length - 3, "more owner")}.</Note>}
      {kind !== undefined && (
        <Note tone={count > 0 ? "warn" : unread.length > 0 ? "info" : "good"}>
          Entities: {whole(kind.open)} open, {whole(kind.stuck)} stuck, {whole(kind.failing)} failing
          {unread.length > 0 && " on the owners that were read"}.
          {count > kind.troubled.length && ` These are the first ${kind.troubled.length}.`}
          {count > 0 && (
            <>
              {" "}
              <code>coterie entity KEY</code> shows a key, and <code>--close</code> has it rebuilt.
            </>
          )}
        </Note>
      )}
      {kind !== undefined && count > 0 && (
        <Table
          of={`stuck or failing keys of ${kindName}`}
          rows={kind.troubled}
          keyOf={(entity) => String(kind.troubled.indexOf(entity))}
          textOf={({ key }) => key}
          columns={[
            { title: "Key", cell: ({ key }) => <Name>{showKey(key)}</Name> },
            { title: "Owner", cell: ({ owner }) => <Name>{owner}</Name> },
            { title: "State", cell: ({ problem }) => <State tone="bad">{problem?.kind}</State> },
            { title: "Waiting", kind: "number minor", cell: ({ waiting }) => whole(waiting) },
            { title: "Problem", kind: "wide", cell: ({ problem }) => problem?.detail }
          ]}
        />
      )}
    </>
  )
}
