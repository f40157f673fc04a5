/** The page on the `ops` port of `runShards`: the shards alone, read-only. */
import { render } from "preact"

import type { ShardsReport } from "../src/api/ShardsApi.ts"
import { useReading } from "./data/reading.ts"
import { Card, Empty } from "./parts/Card.tsx"
import { counted, sum } from "./parts/format.ts"
import { Frame, Guarded } from "./parts/Frame.tsx"
import { Verdict } from "./parts/Verdict.tsx"
import { Space, troublesOf } from "./shards/Space.tsx"

const Page = () => {
  const shards = useReading<ShardsReport>("v1/shards", 2000)
  const spaces = shards.data?.spaces ?? []
  const troubles = spaces.flatMap(troublesOf).length
  const isCoordinated = shards.failure === undefined || shards.failure.status === 0
  const isSettled = spaces.every((space) => space.isSettled)
  const processes = new Set(spaces.flatMap((space) => space.processes.map(({ node }) => node)))
  const [tone, headline] = !isCoordinated
    ? (["warn", "No coordinator answers"] as const)
    : troubles > 0
      ? (["warn", counted(troubles, "problem")] as const)
      : isSettled
        ? (["good", "Every shard has an owner"] as const)
        : (["info", "Shards are finding their places"] as const)
  return (
    <Frame
      subject="shards"
      server="The program"
      pulse={shards}
      alarm={tone === "warn" ? headline : undefined}
    >
      <Guarded>
        {spaces.length === 0 ? (
          <Card title="Shards" from={shards}>
            <Empty>No process has reported shards yet.</Empty>
          </Card>
        ) : (
          <Verdict
            tone={tone}
            headline={headline}
            facts={`${counted(sum(spaces.map((space) => space.shards)), "shard")} on ${counted(processes.size, "process", "processes")} · read-only`}
            problems={[]}
          />
        )}
        {spaces.map((space) => (
          <Space key={space.name} space={space} from={shards} />
        ))}
      </Guarded>
    </Frame>
  )
}

document.body.replaceChildren()
render(<Page />, document.body)
