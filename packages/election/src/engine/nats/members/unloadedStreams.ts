/** A server that has failed to load a stream leaves it out of its list of streams. Only its health check still names it. */
import { Effect } from "effect"

import type { ReplicaSet } from "../../../members/core/MembersReading.ts"
import type { JetStreamReport } from "../reports.ts"
import { type Link, surveyHealth } from "./surveyServers.ts"

/** By server name, the streams that it should hold and that are not among `sets`. Empty if the health checks cannot be read. */
export const unloadedStreams = (
  link: Link,
  servers: ReadonlyArray<JetStreamReport>,
  sets: ReadonlyArray<ReplicaSet>
): Effect.Effect<ReadonlyMap<string, ReadonlyArray<string>>> => {
  const loaded = new Set(sets.map(({ name }) => name))
  const unloadedIn = ({ error = "" }: { readonly error?: string }): ReadonlyArray<string> => {
    const name = /^JetStream stream '(.+ > \S+)' is not current/.exec(error)?.[1]?.replace(" > ", "/")
    return name === undefined || loaded.has(name) ? [] : [name]
  }
  return surveyHealth(link, servers).pipe(
    Effect.orElseSucceed(() => []),
    Effect.map(
      (reports) =>
        new Map(
          reports.map(({ data, server }) => [server.name, (data.errors ?? []).flatMap(unloadedIn).toSorted()])
        )
    )
  )
}
