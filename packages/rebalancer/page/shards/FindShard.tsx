/** Looks a shard up by its number or by a key, and says why it is where it is. */
import { useEffect, useState } from "preact/hooks"

import type { ShardReport } from "../../src/shards/api/ShardsApi.ts"
import { useReading } from "../data/reading.ts"
import { millis, sentence } from "../parts/format.ts"
import { Note } from "../parts/marks.tsx"

interface FindShardProps {
  readonly kindName: string
  /** How many shards it has. */
  readonly count: number
  readonly wanted: string
  readonly onWanted: (text: string) => void
}

/** Digits name a shard. Anything else is a key, and so are digits in double quotes. */
const queryOf = (text: string): Record<string, string> =>
  /^\d+$/.test(text) ? { shard: text } : { key: text.replace(/^"(\d+)"$/, "$1") }

/** A search field and its answer. */
export const FindShard = ({ count, kindName, onWanted, wanted }: FindShardProps) => {
  const [typed, setTyped] = useState(wanted)
  useEffect(() => setTyped(wanted), [wanted])
  const query = new URLSearchParams({ space: kindName, ...queryOf(wanted) }).toString()
  const isTooLarge = Number(queryOf(wanted)["shard"]) >= count
  const { data, failure } = useReading<ShardReport>(wanted === "" || isTooLarge ? undefined : `v1/shard?${query}`)
  return (
    <div>
      <h3>Why is it there?</h3>
      <input
        type="search"
        aria-label={`Find a shard of ${kindName} by its number or a key`}
        placeholder="A shard's number, or a key; then Enter"
        value={typed}
        onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        onChange={({ currentTarget }) => onWanted(currentTarget.value)}
      />
      <div class="answer">
        {isTooLarge && (
          <Note tone="warn">
            {kindName} has the shards 0 to {count - 1}. To look a number up as a key, put it in double quotes.
          </Note>
        )}
        {failure !== undefined && <Note tone="warn">Could not look it up: {sentence(failure.message)}</Note>}
        {data !== undefined && "key" in queryOf(wanted) && <p>This key belongs to shard {data.shard}.</p>}
        {data?.sentences.map((text) => (
          <p key={text}>{sentence(text)}</p>
        ))}
        {data?.copies?.map(({ ageMs, lastError, node, role, state }) => (
          <p key={node} class="why">
            {node}: {role}, {state}
            {ageMs !== undefined && `, ${millis(ageMs)} old`}
            {lastError !== undefined && `: ${lastError}`}
          </p>
        ))}
      </div>
    </div>
  )
}
