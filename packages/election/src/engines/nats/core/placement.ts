/** Where JetStream may put a replica of a stream. */
import type { JetStreamReport } from "../reports.ts"

/** The tag that keeps new streams off a server. */
export const fenceTag = "!jetstream"

/** Whether a server may hold a stream with these placement tags. Only within the holder's cluster: for want of room, NATS would move the whole stream to another one. */
export const fits = (
  server: JetStreamReport["server"],
  holder: JetStreamReport["server"],
  wanted: ReadonlyArray<string>
): boolean => {
  const tags = new Set((server.tags ?? []).map((tag) => tag.toLowerCase()))
  const has = (tag: string) => tags.has(tag.toLowerCase())
  return (
    server.cluster === holder.cluster &&
    !has(fenceTag) &&
    wanted.every((tag) => (tag.startsWith("!") ? !has(tag.slice(1)) : has(tag)))
  )
}
