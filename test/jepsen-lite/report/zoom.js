// Zooms the timeline with buttons or by dragging over a range. A double click resets the zoom.
// Times are microseconds since the start of the run.
"use strict"
const timeline = document.querySelector("#timeline svg")
const right = 1170, left = Number(timeline.dataset.left), whole = Number(timeline.dataset.end)
const pieces = [...timeline.querySelectorAll("rect[data-from]")]
const ticks = timeline.querySelector(".ticks")
let from = 0, until = whole

const x = time => left + (time - from) / (until - from) * (right - left)
const clamped = value => Math.min(right, Math.max(left, value))

// draw lays out the timeline for the range between from and until.
function draw() {
  for (const piece of pieces) {
    const begin = x(Number(piece.dataset.from)), end = x(Number(piece.dataset.until))
    piece.style.display = end < left || begin > right ? "none" : ""
    piece.setAttribute("x", clamped(begin))
    piece.setAttribute("width",
      Math.max(Number(piece.dataset.least), clamped(end) - clamped(begin)))
  }
  ticks.replaceChildren()
  const step = stepOf(until - from)
  for (let at = Math.ceil(from / step) * step; at <= until; at += step) {
    add("line", {class: "grid", x1: x(at), x2: x(at), y1: 0, y2: ticks.dataset.height})
    const text = add("text", {x: x(at), y: Number(ticks.dataset.height) + 14})
    text.textContent = Number((at / 1e6).toFixed(3)) + " s"
  }
}

function add(name, attributes) {
  const made = document.createElementNS("http://www.w3.org/2000/svg", name)
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value)
  return ticks.appendChild(made)
}

// stepOf returns a round tick interval that gives at most twelve ticks.
function stepOf(span) {
  for (let power = 1e3; ; power *= 10) {
    for (const factor of [1, 2, 5]) if (span / (factor * power) <= 12) return factor * power
  }
}

// show zooms to a range of at least one millisecond.
function show(begin, end) {
  const span = Math.min(whole, Math.max(1e3, end - begin))
  from = Math.min(whole - span, Math.max(0, begin))
  until = from + span
  draw()
}

const moves = {
  in: span => [from + span / 4, until - span / 4],
  out: span => [from - span / 2, until + span / 2],
  back: span => [from - span / 2, until - span / 2],
  on: span => [from + span / 2, until + span / 2],
  all: () => [0, whole],
}
for (const button of document.querySelectorAll("button[data-move]")) {
  button.onclick = () => show(...moves[button.dataset.move](until - from))
}
for (const button of document.querySelectorAll("button[data-show]")) {
  button.onclick = () => {
    const [begin, end] = button.dataset.show.split(" ").map(Number)
    show(begin - (end - begin) * 2, end + (end - begin) * 2)
    document.querySelector("#timeline").scrollIntoView()
  }
}

// timeAt returns the time under the pointer.
function timeAt(event) {
  const place = new DOMPoint(event.clientX, 0)
    .matrixTransform(timeline.getScreenCTM().inverse()).x
  return from + (clamped(place) - left) / (right - left) * (until - from)
}
let dragged = null
timeline.onpointerdown = event => { dragged = timeAt(event) }
timeline.onpointerup = event => {
  const end = timeAt(event), begin = dragged
  dragged = null
  if (begin !== null && Math.abs(end - begin) > (until - from) / 200) {
    show(Math.min(begin, end), Math.max(begin, end))
  }
}
timeline.ondblclick = () => show(0, whole)
