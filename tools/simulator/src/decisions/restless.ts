/**
 * Leaders that hand over all the time, over links that lose much and are slow now and then: texts are left half
 * written, and overtaken by later ones.
 */
import type { Scenario } from "../election/scenarios.ts"
import { calm } from "../faults.ts"

const lossy = { ...calm, loss: 0.2, duplication: 0.1 }

/** Every second or so another leader; writes of the one before are still on their way then. */
export const restless: Scenario = {
  name: "restless",
  durationMillis: 120_000,
  faultAtMillis: 0,
  stopMillisMax: 5,
  needsStore: false,
  inject(world) {
    for (const id of world.members) world.start(id)
    const next = (): void => {
      for (const id of world.members)
        world.tell(id, (node, now) => node.stepDown(now, world.random.pick(world.members)))
      world.network.link = lossy
      world.at(world.now + world.random.between(200, 2000), slowDown)
    }
    const slowDown = (): void => {
      world.network.link = { ...lossy, delayMillisMax: 2000 }
      world.at(world.now + world.random.between(0, 400), next)
    }
    world.at(5000, slowDown)
  }
}
