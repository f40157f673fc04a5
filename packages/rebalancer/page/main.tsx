/** The page on the `ops` port of `runShards`: the shards alone, read-only. */
import { render } from "preact"

import type { ShardsReport } from "../src/shards/api/ShardsApi.ts"
import { useReading } from "./data/reading.ts"
import { Card, Empty } from "./parts/Card.tsx"
import { Frame, Guarded } from "./parts/Frame.tsx"
import { Verdict } from "./parts/Verdict.tsx"
import { useEntities } from "./shards/Entities.tsx"
import { Space, problemsOf } from "./shards/Space.tsx"

const Page = () => {
  const shards = useReading<ShardsReport>("v1/shards", 2000)
  const kinds = shards.data?.spaces ?? []
  const kindsWithProblems = useEntities().data?.kinds.filter(({ troubled }) => troubled.length > 0) ?? []
  const problemCount = kinds.flatMap(problemsOf).length + kindsWithProblems.length
  const isCoordinated = shards.failure === undefined || shards.failure.status === 0
  const isSettled = kinds.every((kind) => kind.isSettled)
  const [tone, headline] = !isCoordinated
    ? (["warn", "No coordinator answers"] as const)
    : problemCount > 0
      ? ([
          "warn",
          problemCount === 1 ? "1 problem needs attention" : `${problemCount} problems need attention`
        ] as const)
      : isSettled
        ? (["good", "Every shard has an owner"] as const)
        : (["info", "Shards are being assigned"] as const)
  return (
    <Frame subject="shards" server="The program" pulse={shards} alarm={tone === "warn" ? headline : undefined}>
      <Guarded>
        {kinds.length === 0 ? (
          <Card title="Shards" from={shards}>
            <Empty>No process has reported shards yet.</Empty>
          </Card>
        ) : (
          <Verdict
            tone={tone}
            headline={headline}
            facts="This web UI is read-only. Every process of the program serves the same view."
            problems={[]}
          />
        )}
        {kinds.map((kind) => (
          <Space key={kind.name} space={kind} from={shards} />
        ))}
      </Guarded>
    </Frame>
  )
}

document.body.replaceChildren()
render(<Page />, document.body)
