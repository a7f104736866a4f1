// Menu placement.

import './globals'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { menuTop } from '../src/ui/menu'

const anchor = (top: number, bottom = top) => ({ left: 0, right: 0, top, bottom })

test('a context menu shifts up just enough to fit', () => {
  assert.equal(menuTop(anchor(100), 550, 760), 104)
  assert.equal(menuTop(anchor(210), 550, 760), 202)
  assert.equal(menuTop(anchor(210), 900, 760), 8)
})

test('a menu opens above its button if there is no room below', () => {
  assert.equal(menuTop(anchor(700, 730), 100, 760), 596)
})
