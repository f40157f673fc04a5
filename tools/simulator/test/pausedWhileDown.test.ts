import { assert, it } from "vitest"

import { calm } from "../src/faults.ts"
import { World } from "../src/World.ts"

it("a node that starts during a pause of its place goes on when the pause ends", () => {
  const firedAt = []
  const world = new World({
    seed: 1,
    members: ["a"],
    link: calm,
    clockSkew: 0,
    start: (context) => {
      context.after(10, "tick")
      return { receive: () => {}, timer: () => void firedAt.push(world.now) }
    }
  })
  world.pause("a", 100)
  world.start("a")
  world.run(1000)
  assert.deepStrictEqual(firedAt, [100])
})
