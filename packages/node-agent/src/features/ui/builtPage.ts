/**
 * Run from source, this module bundles the page. Every build replaces it by the result: see `page/bundle.ts` of the
 * rebalancer.
 */
import type { BuiltPage } from "@coterie/rebalancer/internal/servePage"

// oxlint-disable-next-line typescript/no-unsafe-assignment -- the bundler is no part of the package, so its types are out of reach
const bundler: { bundlePage(folder: URL): Promise<BuiltPage> } = await import(
  new URL("../../../../rebalancer/page/bundle.ts", import.meta.url).href
)

export const builtPage: BuiltPage = await bundler.bundlePage(new URL("../../../page/", import.meta.url))
