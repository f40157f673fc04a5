/** Finds two ports that nothing on this machine uses. */
import { createServer } from "node:net"

import { Effect, Random } from "effect"

import { codeOf } from "../../runtime/engines/attempt.ts"
import { Failed, Refused, type ReplicaFailure } from "../../runtime/replicaFailure.ts"
import { candidatePairs } from "./core/ports.ts"

/** Returns the first port of a pair. `ip` is the address on which the replica will listen. */
export const findPorts = Effect.fnUntraced(function* (
  range: string,
  ip: string,
  ports: Parameters<typeof candidatePairs>[1]
) {
  // Groups take their ports from the top of the range.
  for (const port of candidatePairs(range, ports, (yield* Random.next) / 2))
    if ((yield* isFree(ip, port)) && (yield* isFree(ip, port + 1))) return port
  return yield* new Refused({ message: `the ports ${range} are all in use; widen replicas.host.ports` })
})

const isFree = (host: string, port: number) =>
  Effect.callback<boolean, ReplicaFailure>((resume) => {
    const server = createServer((socket) => socket.destroy())
    server.once("error", (cause) =>
      resume(
        codeOf(cause) === "EADDRINUSE"
          ? Effect.succeed(false)
          : Effect.fail(
              new Failed({
                message: `cannot listen on ${host} (${codeOf(cause)}); set replicas.host.address or replicas.host.listen`
              })
            )
      )
    )
    server.listen({ host, port }, () => server.close(() => resume(Effect.succeed(true))))
  })
