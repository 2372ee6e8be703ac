// Time-series charts, drawn by uPlot. The legend shows the values as text.
import {h, update} from './dom.js';
import * as format from './format.js';
import uPlot from './uplot.js';

export const STEPS_MIN = 30; // of a time axis, however few have data

const HEIGHT = 190;
const MARGIN = {top: 10, right: 30, bottom: 28, left: 64};
const TIME_STEPS = [10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200]; // seconds between two labels

// A scale maps a value to its height and back, and chooses the heights of the grid's lines. The first and last are the ends of the axis.
export const LINEAR = {
    height: value => value,
    value: height => height,
    grid(heights) {
        const most = Math.max(1.8, ...heights); // an idle cluster gets the grid 0, 1, 2
        const unit = 10 ** Math.floor(Math.log10(most));
        const top = unit * [1.2, 1.6, 2, 3, 4, 6, 8, 10, 12].find(factor => factor * unit >= 1.05 * most);

        return [0, top / 2, top];
    },
};

// The grid's lines are powers of two, which are round sizes and whole counts.
export const BINARY = {
    ...LINEAR,
    grid(heights) {
        const top = 2 ** Math.ceil(Math.log2(1.05 * Math.max(1, ...heights)));

        return [0, top / 2, top];
    },
};

// With this scale, one slow statement does not flatten all others.
export const LOGARITHMIC = {
    height: value => Math.log10(Math.max(value, 1)),
    value: height => 10 ** height,
    grid(heights) {
        const low = Math.floor(Math.min(3, ...heights));
        const high = Math.ceil(Math.max(low + 2, ...heights));

        return Array.from({length: high - low + 1}, (_, i) => low + i);
    },
};

const clock = (seconds, hasSeconds) => format.time(1000 * seconds, hasSeconds).replace(/.*, /, '');

// The positions of isolated values, between two gaps, which no line would show.
const loneValues = column => [...column.keys()].filter(i => column[i] !== null && column[i - 1] == null && column[i + 1] == null);

// A line of failures would otherwise paint the axis red where there are none.
const withoutZeros = column => column.map((value, i) => (value || column[i - 1] || column[i + 1] ? value : null));

// The result draws [times, ...columns of heights] over the lines of a grid.
function newPainter(place, lines, label, onCursor) {
    const colour = selector => getComputedStyle(place.parentNode.querySelector(selector)).color;
    const axis = {stroke: () => colour('.legend'), font: '12px system-ui, sans-serif', ticks: {show: false}};
    let grid = [0, 1];
    const timeAxis = {
        ...axis,
        size: MARGIN.bottom,
        space: 64,
        incrs: TIME_STEPS,
        grid: {show: false},
        values: (self, ticks, i, space, step) => ticks.map(tick => clock(tick, step < 60)),
    };
    const valueAxis = {
        ...axis,
        size: MARGIN.left,
        splits: () => grid,
        values: () => grid.map(label),
        grid: {stroke: () => getComputedStyle(place).borderTopColor, width: 1},
    };
    const series = lines.map(({tone, isFilled}) => ({
        stroke: () => colour(`.swatch.${tone}`),
        fill: isFilled ? () => colour(`.swatch.${tone}`).replace(')', ', 0.1)') : undefined,
        width: 1.75,
        points: {show: false, size: 4, fill: () => colour(`.swatch.${tone}`), filter: (self, i) => loneValues(self.data[i])},
    }));
    const options = {
        width: place.clientWidth,
        height: HEIGHT,
        padding: [MARGIN.top, MARGIN.right, 0, 0],
        legend: {show: false},
        cursor: {y: false, drag: {x: false, y: false}, points: {show: false}},
        scales: {y: {range: () => [grid[0], grid.at(-1)]}},
        axes: [timeAxis, valueAxis],
        series: [{}, ...series],
        hooks: {setCursor: [self => onCursor(self.cursor.idx)]},
    };
    const plot = new uPlot(options, [[], ...lines.map(() => [])], place);

    return {
        draw(data, heights) {
            grid = heights;
            plot.setSize({width: place.clientWidth, height: HEIGHT});
            plot.setData(data);
        },
        destroy: () => plot.destroy(),
    };
}

// `lines` are {name, tone, isFilled, isRare}. `text` and `label` format a value for the legend and for the axis. The element's show()
// takes the times in seconds and a column for each line; null is a gap. Its mark() takes a label and the times of events.
export function chart(page, {name, lines, scale, text, label = text}) {
    const legend = h('div.legend');
    const place = h('div.plot', {'role': 'img', 'aria-label': name});
    const marks = h('div.marks', {style: {left: `${MARGIN.left}px`, right: `${MARGIN.right}px`, bottom: `${MARGIN.bottom}px`}});
    const element = h('div.chart', legend, place, marks);
    let events = [];
    let data = null;
    let painter = null;
    let cursor = null;

    function drawLegend() {
        const at = cursor ?? data[0].length - 1;
        const values = lines.map((line, i) => h('span', h(`span.swatch.${line.tone}`), `${line.name} `, h('b', text(data[i + 1][at]))));

        update(legend, values, h('span.when', format.time(1000 * data[0][at])));
    }

    // An event is drawn at the step that contains it.
    function drawMarks() {
        const steps = events.map(({seconds, caption}) => ({caption, at: data[0].findLastIndex(time => time <= seconds)})).filter(({at}) => at >= 0);

        update(
            marks,
            steps.map(({caption, at}) => h('span', {style: {left: `${(100 * at) / (data[0].length - 1)}%`}}, h('span.unseen', caption))),
        );
    }

    function onCursor(at) {
        cursor = at;
        drawLegend();
    }

    function draw() {
        if (data === null || place.clientWidth === 0) return;
        const columns = data
            .slice(1)
            .map((column, i) => (lines[i].isRare ? withoutZeros(column) : column).map(value => (value === null ? null : scale.height(value))));

        drawLegend();
        drawMarks();
        if (uPlot === null) return update(place, 'This build has no charts. Install npm, and run "make deps all".');
        painter ??= newPainter(place, lines, height => label(scale.value(height)), onCursor);
        painter.draw([data[0], ...columns], scale.grid(columns.flat().filter(height => height !== null)));
    }

    const observer = new ResizeObserver(draw);

    observer.observe(place);
    matchMedia('(prefers-color-scheme: dark)').addEventListener('change', draw, {signal: page.signal});
    addEventListener('themechange', draw, {signal: page.signal});
    page.signal.addEventListener('abort', () => {
        observer.disconnect();
        painter?.destroy();
    });
    element.show = (...columns) => {
        const peaks = lines.map((line, i) => `${line.name}: at most ${text(Math.max(0, ...columns[i + 1]))}`);

        if (columns[0].length !== data?.[0].length) cursor = null;
        data = columns;
        place.setAttribute('aria-label', `${name} since ${format.time(1000 * data[0][0], false)}. ${peaks.join('. ')}.`);
        draw();
    };
    element.mark = (what, times) => {
        events = times.map(seconds => ({seconds, caption: `${what} at ${format.time(1000 * seconds)}.`}));
        if (data !== null) drawMarks();
    };
    return element;
}
