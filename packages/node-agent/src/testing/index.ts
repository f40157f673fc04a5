export { TestCluster, type TestClusterOptions } from "./TestCluster.ts"
