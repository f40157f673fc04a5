import { expect, it } from "vitest"

import { featureImportFaults } from "../src/featureImports.ts"

const faultsOf = (files: Record<string, string>) =>
  featureImportFaults(
    new Map(
      Object.entries(files).map(([path, target]) => [
        `packages/node-agent/src/${path}`,
        `import("${target}")`
      ])
    )
  )

it("lets a feature import another", () =>
  expect(faultsOf({ "features/a/one.ts": "../b/two.ts", "features/b/two.ts": "./three.ts" })).toEqual([]))

it("finds features that import each other through different files", () =>
  expect(faultsOf({ "features/a/one.ts": "../b/two.ts", "features/b/three.ts": "../a/four.ts" })).toEqual([
    "features import each other: a -> b -> a"
  ]))

it("finds a feature that is imported from below", () =>
  expect(faultsOf({ "direct/one.ts": "../features/a/two.ts" })).toEqual([
    "direct/one.ts lies below the features, and must not import features/a/two.ts"
  ]))
