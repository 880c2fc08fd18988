// MBeans: `node.jmx`. wit/world.wit must import `jmx` to read, `jmx-write` to set, and `jmx-change` to invoke.
import type { JmxOperation, JmxOptions } from './contract.js';
import type { Failure } from './index.js';

export type { JmxOperation, JmxOptions };

/** The code of a `Failure` after which nodetool may still be able to read the node. */
export const JMX_UNAVAILABLE: 'jmx-unavailable';

/** A JSON value. An integer beyond 2^53 is a `bigint`. NaN and the infinities are null. */
export type JmxValue = null | boolean | number | bigint | string | JmxValue[] | { [key: string]: JmxValue };

/** An error has the code `no-bean`, `no-attribute`, `jmx-denied`, `withheld`, or `jmx` if the getter failed. */
export type AttributeValue = { value: JmxValue; error?: undefined } | { value?: undefined; error: Failure };

/** A safe integer and a `bigint` are sent as integers. In a result, only an integer beyond 2^53 is a `bigint`. */
export type WritableValue = string | boolean | number | bigint;

/** The values of an attribute that was set. */
export interface AttributeChange<Value = WritableValue> {
  before: Value;
  /** The value that Cassandra shows afterwards. It may spell a text in its own way. */
  after: Value;
}

/** A value as the interface `jmx-write` passes it. */
export interface AttributeVariant {
  tag: 'text' | 'boolean' | 'integer' | 'number';
  val: WritableValue;
}

/** Reads the beans that the manifest lists. The journal keeps the answers. */
export interface Jmx {
  /** Returns one result for each attribute, in order. */
  read(attributes: [bean: string, attribute: string][], options?: JmxOptions): AttributeValue[];
  /** Returns the value of one attribute on the current node, or throws its error. */
  readAttribute(bean: string, attribute: string): JmxValue;
  /** Returns the sorted names of the listed beans that match a pattern. */
  names(pattern: string, options?: JmxOptions): string[];
  /** Invokes a listed operation at most once. After the `Failure` `lost`, it may still be running. */
  invoke(operation: JmxOperation, options?: JmxOptions): JmxValue;
  /** Sets an attribute on the current node at most once. The manifest's `writableAttributes` must list it. */
  set(bean: string, attribute: string, value: WritableValue): AttributeChange;
}

/** The contract's interfaces `jmx`, `jmx-change` and `jmx-write`. Options and read values are JSON. */
export interface JmxHost {
  readAttributes(attributes: { bean: string; attribute: string }[], options: string): (string | Failure)[];
  beanNames(pattern: string, options: string): string[];
  invokeJmx(operation: string, options: string): string;
  setAttribute(bean: string, attribute: string, value: AttributeVariant): AttributeChange<AttributeVariant>;
}

/** Returns the value of a key in a bean's name. As in Java, a quoted value keeps its quotes. */
export function beanProperty(name: string, key: string): string | undefined;

export function jmxOf(host: JmxHost): Jmx;
