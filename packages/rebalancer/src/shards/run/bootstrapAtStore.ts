/**
 * What shards stand on when processes share nothing but a database: the holder of the lease in it leads, the lease
 * names the address at which the others find the holder, and a secret beside the lease seals all that they say.
 */
import { Election, LeaseElection, LeaseStore } from "@coterie/election"
import { openStore, type Store } from "@coterie/election/internal/openStore"
import { type NodeId, SwimMembership, SwimTransport } from "@coterie/membership"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { splitSwimTransport, UdpTransport } from "@coterie/membership/transport/udp"
import { Context, type Duration, Effect, Layer } from "effect"

import type { ShardCount } from "../node/KindSupervisor.ts"
import { firstAnswerTimeout, followHolder } from "./followHolder.ts"
import { leavingBeside } from "./leavingBeside.ts"
import { sharedByProcess } from "./sharedByProcess.ts"
import { withStandAside } from "./standAside.ts"
import { checkNote } from "./storedCount.ts"
import { givenSecret, makeStoreSecret } from "./storeSecret.ts"
import { waitForName } from "./waitForName.ts"

export interface StoreBootstrap {
  readonly store: Store
  /** Name of the lease and of the cluster. */
  readonly name: string
  readonly self: NodeId
  /** IP address and port at which this process listens; port 0 takes a free one. */
  readonly host: string
  readonly port: number
  /** Where the others reach it, if that differs, as `UdpTransport` takes it. */
  readonly advertise: string | undefined
  readonly lease: Duration.Duration
  readonly storeOutage: Duration.Duration | undefined
  /** Undefined if the kinds of shards are not known yet. */
  readonly count: ShardCount | undefined
  readonly plaintext: boolean | undefined
  /** Used instead of a secret in the store. */
  readonly secret: string | undefined
}

/** Leads or follows at the store, and finds the others through the leader. */
export const bootstrapAtStore = (options: StoreBootstrap) =>
  Layer.unwrap(
    Effect.gen(function* () {
      const { count, lease, name, plaintext, self, storeOutage } = options
      const transport = yield* openPort(options)
      const { standAside, store } = withStandAside(yield* LeaseStore, lease)
      const checkCount = count === undefined ? Effect.void : checkNote(store, count)
      const secret =
        options.secret === undefined ? yield* makeStoreSecret(name, plaintext === true) : givenSecret(options.secret)
      // A store that is down does not hold up the start. The number is checked again before this process coordinates.
      yield* checkCount.pipe(
        // Before membership answers: the others may still be calling an earlier process at this address.
        Effect.andThen(secret.refresh),
        Effect.catchTag("LeaseStoreError", () => Effect.void),
        Effect.timeoutOption(firstAnswerTimeout)
      )
      // Without the secret, no other process could follow this coordinator.
      const takeOver: typeof store.takeOver = (name, claim) =>
        secret.known.pipe(
          Effect.andThen(checkCount),
          Effect.andThen(store.takeOver(name, claim)),
          Effect.catchTag("OptionInvalid", ({ message }) =>
            Effect.as(Effect.logError(message).pipe(logSeldom(`other number of shards: ${name}`)), undefined)
          )
        )
      const holding = LeaseElection.layer({
        self: `${self}@${transport.address}`,
        name,
        ttl: lease,
        ...(storeOutage && { storeOutage })
      }).pipe(
        Layer.provide(
          Layer.effect(
            LeaseStore,
            Effect.map(waitForName(lease), ({ mayTake }) => ({
              ...store,
              takeOver: (name, claim) =>
                Effect.flatMap(mayTake(claim.from?.epoch ?? 0), (may) =>
                  may ? takeOver(name, claim) : Effect.undefined
                )
            }))
          )
        )
      )
      const following = followHolder({ lease, name, secret, self })
      return Layer.effect(
        Election,
        Effect.map(following, (election) => ({ ...election, standAside }))
      ).pipe(
        Layer.provide(leavingBeside(holding, lease)),
        Layer.provideMerge(SwimMembership.layer({ cluster: name, self, currentKey: secret.currentKey })),
        Layer.provide(Layer.succeed(SwimTransport, transport))
      )
    })
  ).pipe(Layer.provideMerge(Layer.unwrap(openStore(options.store, options.lease))))

const ports = sharedByProcess<(cluster: string) => SwimTransport["Service"]>()

const openPort = ({ advertise, host, name, port, self }: StoreBootstrap) =>
  ports(
    JSON.stringify([self, host, port, advertise]),
    name,
    Layer.build(UdpTransport.layer({ host, port, advertise })).pipe(
      Effect.flatMap((built) => splitSwimTransport(Context.get(built, SwimTransport)))
    )
  ).pipe(Effect.map((transportOf) => transportOf(name)))
