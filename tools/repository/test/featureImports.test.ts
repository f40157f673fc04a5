import { expect, it } from "vitest"

import { featureImportFaults } from "../src/featureImports.ts"

const faultsOf = (files: Record<string, string>) =>
  featureImportFaults(
    new Map(Object.entries(files).map(([path, target]) => [`packages/node-agent/src/${path}`, `import("${target}")`]))
  )

it("lets a feature import the base", () =>
  expect(faultsOf({ "features/a/one.ts": "../drain/two.ts", "features/drain/two.ts": "./three.ts" })).toEqual([]))

it("finds a feature that imports another one", () =>
  expect(faultsOf({ "features/a/one.ts": "../b/two.ts" })).toEqual([
    "a must not import b: features build on drain and groups"
  ]))

it("finds an engine that imports a feature", () =>
  expect(faultsOf({ "engines/a/one.ts": "../../features/drain/two.ts" })).toHaveLength(1))

it("finds features that import each other through different files", () =>
  expect(
    faultsOf({ "features/drain/one.ts": "../groups/two.ts", "features/groups/three.ts": "../drain/four.ts" })
  ).toEqual(["features import each other: drain -> groups -> drain"]))

it("finds a feature that is imported from below", () =>
  expect(faultsOf({ "direct/one.ts": "../features/a/two.ts" })).toEqual([
    "direct/one.ts lies below the features, and must not import features/a/two.ts"
  ]))
