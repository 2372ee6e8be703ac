// Lines over time: by uPlot if the build has it, and otherwise as plain SVG. The legend, which has the values as text, is the same.
import {h, replace, svg, update} from './dom.js';
import * as format from './format.js';
import uPlot from './uplot.js';

const HEIGHT = 190,
    AXIS_WIDTH = 62,
    FONT = '12px system-ui, sans-serif';

// A round number above all values.
function ceiling(columns) {
    const most = Math.max(1, ...columns.flat().filter(value => value !== null)),
        unit = 10 ** Math.floor(Math.log10(most));

    return unit * [1.2, 2, 3, 4, 6, 8, 10, 12].find(factor => factor * unit >= 1.05 * most);
}

const clock = (seconds, hasSeconds) =>
    format
        .time(1000 * seconds, hasSeconds)
        .split(', ')
        .at(-1);

function drawWithUPlot(place, lines, label, onCursor) {
    const colour = selector => () => getComputedStyle(place.parentNode.querySelector(selector)).color;
    const grid = {stroke: () => getComputedStyle(place).borderTopColor, width: 1};
    const axis = {stroke: colour('.legend'), font: FONT, ticks: {show: false}};
    const plot = new uPlot(
        {
            width: place.clientWidth,
            height: HEIGHT,
            legend: {show: false},
            padding: [10, 18, 0, 0],
            cursor: {y: false, drag: {x: false, y: false}, points: {show: false}},
            scales: {y: {range: self => [0, ceiling(self.data.slice(1))]}},
            axes: [
                {
                    ...axis,
                    size: 28,
                    space: 70,
                    grid: {show: false},
                    values: (self, ticks, i, space, step) => ticks.map(tick => clock(tick, step < 60)),
                },
                {...axis, size: AXIS_WIDTH, space: 36, grid, values: (self, ticks) => ticks.map(label)},
            ],
            series: [
                {},
                ...lines.map((line, i) => ({
                    stroke: colour(`.swatch.${line.tone}`),
                    width: 1.75,
                    points: {show: false},
                    fill: i === 0 ? () => colour(`.swatch.${line.tone}`)().replace(')', ', 0.1)') : undefined,
                })),
            ],
            hooks: {setCursor: [self => onCursor(self.cursor.idx)]},
        },
        [[], ...lines.map(() => [])],
        place,
    );

    return {
        draw(data) {
            plot.setSize({width: place.clientWidth, height: HEIGHT});
            plot.setData(data);
        },
        destroy: () => plot.destroy(),
    };
}

function drawPlain(place, lines, label) {
    function draw([times, ...columns]) {
        const width = place.clientWidth,
            right = width - 18,
            bottom = HEIGHT - 28,
            top = ceiling(columns);
        const x = i => (AXIS_WIDTH + ((right - AXIS_WIDTH) * i) / (times.length - 1)).toFixed(1);
        const y = value => (bottom - ((bottom - 10) * value) / top).toFixed(1);
        const path = column => column.map((value, i) => (value === null ? '' : `${column[i - 1] == null ? 'M' : 'L'}${x(i)} ${y(value)}h0`)).join('');

        replace(
            place,
            svg(
                'svg',
                {width, height: HEIGHT},
                [0, top / 2, top].map(value => [
                    svg('path', {class: 'grid', d: `M${AXIS_WIDTH} ${y(value)}H${right}`}),
                    svg('text', {'x': AXIS_WIDTH - 6, 'y': y(value), 'dy': 4, 'text-anchor': 'end'}, label(value)),
                ]),
                svg('text', {x: AXIS_WIDTH, y: HEIGHT - 8}, format.time(1000 * times[0], false)),
                svg('text', {'x': right, 'y': HEIGHT - 8, 'text-anchor': 'end'}, format.time(1000 * times.at(-1), false)),
                columns.map((column, i) => svg('path', {class: `line ${lines[i].tone}`, d: path(column)})),
            ),
        );
    }
    return {draw, destroy() {}};
}

// `lines` are {name, tone}. `text` and `label` format a value for the legend and for the axis. The element's show() takes the times in
// seconds and a column for each line; null is a gap.
export function chart(page, name, lines, text, label = text) {
    const legend = h('div.legend'),
        place = h('div.plot', {'role': 'img', 'aria-label': name}),
        element = h('div.chart', legend, place);
    let data = null,
        painter = null,
        cursor = null;

    function drawLegend() {
        const at = cursor ?? data[0].length - 1;

        update(
            legend,
            lines.map((line, i) => h('span', h(`span.swatch.${line.tone}`), `${line.name} `, h('b', text(data[i + 1][at])))),
            h('span.when', format.time(1000 * data[0][at])),
        );
    }

    function draw() {
        if (data === null || place.clientWidth === 0) return;
        drawLegend();
        painter ??= (uPlot ? drawWithUPlot : drawPlain)(place, lines, label, at => {
            cursor = at;
            drawLegend();
        });
        painter.draw(data);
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
    return element;
}
