/** Tries the other addresses that a command was given. The engine may have forgotten a member, and then only the user knows of it. */
import type { EngineReading } from "@coterie/election"
import { Duration, Effect, Fiber } from "effect"

import type { CliFailure } from "../../cli/exit.ts"
import { plainHost } from "../../runtime/engines/core/hosts.ts"
import { resolveNames } from "../../runtime/engines/resolveHosts.ts"
import { type Contact, timeLeft } from "../contact/Contact.ts"
import { makeContact } from "../contact/makeContact.ts"
import type { Endpoints } from "../contact/readEndpoints.ts"
import { placesOf, unclaimed } from "./core/givenAddresses.ts"

/** Another address has answered, so the advice on finding the engine, which follows the cause, does not apply. */
const remedyFor = ({ detail, problem }: CliFailure): string =>
  problem === undefined ? detail : `${problem}; start that server, or correct or drop the address`

/**
 * Starts the probes, so that they run beside the reading. The returned function waits only for the addresses that belong to no member of that
 * reading, and gives those that have failed.
 */
export const probeAddresses = Effect.fnUntraced(function* (endpoints: Endpoints, contact: Contact) {
  const { deadlineMillis, timeout } = contact
  const duration = Duration.min(timeout, yield* timeLeft(contact))
  const others = new Map(endpoints.targets.map((target) => [target.address, target]))
  others.delete(contact.address)
  const probes = yield* Effect.forEach(others.values(), (target) =>
    makeContact(endpoints, target, { deadlineMillis, timeout }).pipe(
      Effect.match({ onSuccess: (other) => whyOtherEngine(other, contact), onFailure: remedyFor }),
      Effect.timeoutOrElse({
        duration,
        orElse: () =>
          Effect.succeed(
            `${target.address} does not answer in time; check its host, its process and the network to it`
          )
      }),
      Effect.forkScoped,
      Effect.map((probe) => ({
        address: target.address,
        host: plainHost(target.host),
        port: target.port,
        probe
      }))
    )
  )
  return Effect.fnUntraced(function* ({ members }: EngineReading) {
    if (probes.length === 0) return undefined
    const known = members.flatMap(placesOf)
    const hosts = [...probes, ...known].map(({ host }) => host)
    const failures = yield* Effect.forEach(
      unclaimed(probes, known, yield* resolveNames(hosts, Duration.min(timeout, yield* timeLeft(contact)))),
      ({ address, probe }) =>
        Effect.map(Fiber.join(probe), (detail) => (detail === undefined ? [] : [{ address, detail }]))
    )
    const unanswered = failures.flat()
    return unanswered.length === 0 ? undefined : unanswered
  })
})

/** The variants of an engine share their title. */
const whyOtherEngine = ({ address, kind: found }: Contact, { kind }: Contact): string | undefined =>
  found.title === kind.title
    ? undefined
    : `${address} is ${found.title}, not ${kind.title}; correct the address, or check each cluster by itself`
