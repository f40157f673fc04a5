/**
 * What shards stand on when processes share nothing but a database: the holder of the lease in it leads, the lease
 * names the address at which the others find the holder, and a secret beside the lease seals all that they say.
 */
import { Election, LeaseElection, LeaseStore } from "@coterie/election"
import { openStore, type Store } from "@coterie/election/internal/openStore"
import { preferWorkers } from "@coterie/election/internal/preferWorkers"
import { Membership, type NodeId, SwimMembership, SwimTransport } from "@coterie/membership"
import { splitSwimTransport, UdpTransport } from "@coterie/membership/transport/udp"
import { Context, type Duration, Effect, Layer, type Stream } from "effect"

import { firstAnswerTimeout, followHolder } from "./followHolder.ts"
import { answerKnocks, hearKnocks, knock } from "./knocks.ts"
import { leavingBeside } from "./leavingBeside.ts"
import { sharedByProcess } from "./sharedByProcess.ts"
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
  readonly plaintext: boolean | undefined
  /** Used instead of a secret in the store. */
  readonly secret: string | undefined
}

/** Leads or follows at the store, and finds the others through the leader. */
export const bootstrapAtStore = (options: StoreBootstrap) =>
  Layer.unwrap(
    Effect.gen(function* () {
      const { lease, name, plaintext, self, storeOutage } = options
      const { knocks, transport } = yield* openPort(options)
      const store = yield* LeaseStore
      const secret =
        options.secret === undefined ? yield* makeStoreSecret(name, plaintext === true) : givenSecret(options.secret)
      // Before membership answers: the others may still be calling an earlier process at this address. A store that is down does not hold up the start.
      yield* Effect.timeoutOption(Effect.ignore(secret.refresh), firstAnswerTimeout)
      const guarded = Effect.map(waitForName(lease), ({ mayTake }) =>
        LeaseStore.of({
          ...store,
          takeOver: Effect.fnUntraced(function* (record, claim) {
            if (record !== name) return yield* store.takeOver(record, claim)
            if (!(yield* mayTake(claim.from?.epoch ?? 0))) return undefined
            // Without the secret, no other process could follow this coordinator.
            yield* secret.known
            return yield* store.takeOver(name, claim)
          })
        })
      )
      const holding = LeaseElection.layer({
        self: `${self}@${transport.address}`,
        name,
        ttl: lease,
        ...(storeOutage && { storeOutage })
      }).pipe(Layer.provide(Layer.effect(LeaseStore, guarded)))
      // Holders are not named as members, so `LeaseElection` cannot prefer workers by itself.
      const following = Effect.gen(function* () {
        yield* Effect.forkScoped(answerKnocks(knocks, yield* Election, lease))
        const follower = { lease, name, secret, self, knock: (address: string) => knock(transport, address) }
        return yield* preferWorkers(yield* followHolder(follower), yield* Membership)
      })
      return Layer.effect(Election, following).pipe(
        Layer.provide(leavingBeside(holding, lease)),
        Layer.provideMerge(SwimMembership.layer({ cluster: name, self, currentKey: secret.currentKey })),
        Layer.provide(Layer.succeed(SwimTransport, transport))
      )
    })
  ).pipe(Layer.provideMerge(Layer.unwrap(openStore(options.store, options.lease))))

const ports = sharedByProcess<{
  readonly transportOf: (cluster: string) => SwimTransport["Service"]
  readonly knocks: Stream.Stream<void>
}>()

const openPort = ({ advertise, host, name, port, self }: StoreBootstrap) =>
  ports(
    JSON.stringify([self, host, port, advertise]),
    name,
    Effect.gen(function* () {
      const built = yield* Layer.build(UdpTransport.layer({ host, port, advertise }))
      const { knocks, transport } = yield* hearKnocks(Context.get(built, SwimTransport))
      return { knocks, transportOf: yield* splitSwimTransport(transport) }
    })
  ).pipe(Effect.map(({ knocks, transportOf }) => ({ knocks, transport: transportOf(name) })))
