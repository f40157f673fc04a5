/**
 * Tries the other addresses that a command was given. The engine may have forgotten a member, and then only the user
 * knows of it.
 */
import type { EngineReading } from "@coterie/election"
import { Duration, Effect, Fiber } from "effect"

import type { CliFailure } from "../../cli/exit.ts"
import { plainHost } from "../../engines/core/hosts.ts"
import { resolveNames } from "../../engines/resolveHosts.ts"
import { type Contact, explainProblem, inTime, timeLeft } from "../contact/Contact.ts"
import { makeContact } from "../contact/makeContact.ts"
import { openNode } from "../contact/openNode.ts"
import type { Endpoints } from "../contact/readEndpoints.ts"
import { placesOf, strangersIn, unclaimed } from "./core/givenAddresses.ts"
import type { StrayAddress } from "./Recording.ts"

/** Another address has answered, so the advice on finding the engine, which follows the cause, does not apply. */
const remedyFor = ({ detail, problem }: CliFailure): string =>
  problem === undefined ? detail : `${problem}; start that server, or correct or drop the address`

/**
 * Starts the probes, so that they run beside the reading. The returned function waits only for the addresses that
 * belong to no member of that reading, and gives those that have failed or lead to another cluster.
 */
export const probeAddresses = Effect.fnUntraced(function* (endpoints: Endpoints, contact: Contact) {
  const { deadlineMillis, timeout } = contact
  const duration = Duration.min(timeout, yield* timeLeft(contact))
  const others = new Map(endpoints.targets.map((target) => [target.address, target]))
  others.delete(contact.address)
  const probes = yield* Effect.forEach(others.values(), (target) =>
    makeContact(endpoints, target, { deadlineMillis, timeout }).pipe(
      Effect.match({ onSuccess: (other) => whyOtherEngine(other, contact) ?? other, onFailure: remedyFor }),
      Effect.timeoutOrElse({
        duration,
        orElse: () =>
          Effect.succeed(`${target.address} does not answer in time; check its host, its process and the network to it`)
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
        Effect.flatMap(Fiber.join(probe), (found): Effect.Effect<ReadonlyArray<StrayAddress>> =>
          typeof found === "string" ? Effect.succeed([{ address, detail: found }]) : compareClusters(found, members)
        ),
      { concurrency: "unbounded" }
    )
    const unanswered = failures.flat()
    return unanswered.length === 0 ? undefined : unanswered
  })
})

/**
 * An address that no member is known by may still lead to one, as through a proxy. So only the members behind it can
 * tell.
 */
const compareClusters = (
  other: Contact,
  members: EngineReading["members"]
): Effect.Effect<ReadonlyArray<StrayAddress>> =>
  Effect.gen(function* () {
    const { address, timeout, url } = other
    const { inspect } = yield* openNode({ ...other, urls: [url] }, url)
    if (inspect === undefined) return []
    const most = Duration.min(timeout, Duration.times(yield* timeLeft(other), 0.8))
    const theirs = yield* inTime(other, inspect({ timeout: most }), Duration.infinity).pipe(
      Effect.mapError((problem) => explainProblem(other, problem))
    )
    const detail = `${address} belongs to another cluster`
    return strangersIn(theirs.members, members).length === 0 ? [] : [{ address, detail, isOfOtherCluster: true }]
  }).pipe(
    Effect.scoped,
    Effect.catch(({ detail }) => Effect.succeed([{ address: other.address, detail }]))
  )

/** The variants of an engine share their title. */
const whyOtherEngine = ({ address, kind: found }: Contact, { kind }: Contact): string | undefined =>
  found.title === kind.title
    ? undefined
    : `${address} is ${found.title}, not ${kind.title}; correct the address, or check each cluster by itself`
