//! Computes the geometry of the network diagram: agencies are sectors of a ring, their nodes lie on the ring, and
//! groups lie inside it.

use std::f64::consts::{PI, TAU};
use std::fmt;

/// The radius of the ring on which nodes lie, in SVG units. The diagram spans −350 to 350 on both axes.
pub(super) const RADIUS: f64 = 262.0;
/// Half the thickness of the ring of agencies, in SVG units.
const BAND: f64 = 46.0;
/// The maximum number of concentric rows in which nodes are arranged on the ring.
const ROWS_MAX: usize = 4;

/// A point in SVG coordinates, relative to the centre of the diagram.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Point {
    pub x: f64,
    pub y: f64,
}

impl Point {
    /// Creates a point from polar coordinates, with `angle` in radians clockwise from the top.
    pub(super) fn polar(radius: f64, angle: f64) -> Self {
        let x = radius * angle.sin();
        let y = -radius * angle.cos();
        Self { x, y }
    }
}

impl fmt::Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.0} {:.0}", self.x, self.y)
    }
}

/// An agency's sector of the ring, between two angles in radians.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Sector {
    from: f64,
    to: f64,
}

impl Sector {
    pub(super) fn outline(self) -> String {
        let outer = RADIUS + BAND;
        let inner = RADIUS - BAND;
        let large = u8::from(self.to - self.from > PI);
        let at = Point::polar;
        let a = at(outer, self.from);
        let b = at(outer, self.to);
        let c = at(inner, self.to);
        let d = at(inner, self.from);
        format!("M{a}A{outer} {outer} 0 {large} 1 {b}L{c}A{inner} {inner} 0 {large} 0 {d}Z")
    }

    /// Returns the SVG path of the arc along which the agency's name is written, and the arc's length. In the lower
    /// half of the ring the arc is reversed, so that the name is not upside down.
    pub(super) fn baseline(self) -> (String, f64) {
        let (from, to, radius, sweep) = if f64::midpoint(self.from, self.to).cos() < -0.01 {
            (self.to, self.from, RADIUS + BAND + 30.0, 0)
        } else {
            (self.from, self.to, RADIUS + BAND + 16.0, 1)
        };
        let large = u8::from(self.to - self.from > PI);
        let a = Point::polar(radius, from);
        let b = Point::polar(radius, to);
        let path = format!("M{a}A{radius} {radius} 0 {large} {sweep} {b}");
        (path, radius * (self.to - self.from))
    }
}

/// The layout of the network diagram's ring: a sector for each agency and a position for each node.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Ring {
    pub sectors: Vec<Sector>,
    /// The positions of all nodes, ordered by agency.
    pub nodes: Vec<Point>,
    pub node_radius: f64,
}

impl Ring {
    /// Lays out the ring, given the number of nodes of each agency. An agency without nodes gets the space of one node.
    pub(super) fn new(agencies: &[usize]) -> Self {
        let rows = agencies.iter().sum::<usize>().div_ceil(64).clamp(1, ROWS_MAX);
        let columns = |nodes: &usize| nodes.div_ceil(rows).max(1);
        let gap = (TAU * 0.2 / agencies.len().max(1) as f64).min(0.09);
        let step = (TAU - gap * agencies.len() as f64) / agencies.iter().map(columns).sum::<usize>().max(1) as f64;
        let row_height = 2.0 * BAND / rows as f64;
        let mut ring = Self {
            sectors: vec![],
            nodes: vec![],
            node_radius: (step * (RADIUS - BAND)).min(row_height).min(40.0) * 0.42,
        };
        // The first agency is at the top.
        let mut from = -step * agencies.first().map_or(0, columns) as f64 / 2.0;
        for nodes in agencies {
            ring.nodes.extend((0..*nodes).map(|node| {
                let radius = RADIUS + BAND - row_height * ((node % rows) as f64 + 0.5);
                Point::polar(radius, from + step * ((node / rows) as f64 + 0.5))
            }));
            let to = from + step * columns(nodes) as f64;
            ring.sectors.push(Sector { from, to });
            from = to + gap;
        }
        ring
    }
}

/// Computes the centres and the common radius of the groups' circles, given the positions of each group's members.
/// Groups are ordered like their members around the ring, so that few lines cross.
pub(super) fn hubs(groups: &[Vec<Point>]) -> (Vec<Point>, f64) {
    if groups.len() == 1 {
        return (vec![Point::default()], 56.0);
    }
    let pull = |members: &Vec<Point>| members.iter().fold((0.0, 0.0), |(x, y), it| (x + it.x, y + it.y));
    let mut order: Vec<_> = groups
        .iter()
        .map(pull)
        .map(|(x, y)| f64::atan2(x, -y))
        .enumerate()
        .collect();
    order.sort_by(|a, b| a.1.total_cmp(&b.1));
    let step = TAU / groups.len() as f64;
    let offsets = order
        .iter()
        .enumerate()
        .map(|(place, (_, angle))| angle - step * place as f64);
    let (sin, cos) = offsets.fold((0.0, 0.0), |(sin, cos), it| (sin + it.sin(), cos + it.cos()));
    let circle = (50.0 + 14.0 * groups.len() as f64).min(150.0);
    let mut places = vec![Point::default(); groups.len()];
    for (place, (group, _)) in order.iter().enumerate() {
        places[*group] = Point::polar(circle, f64::atan2(sin, cos) + step * place as f64);
    }
    (places, (circle * (step / 2.0).sin() * 0.86).min(50.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn least_distance(points: &[Point]) -> f64 {
        let pairs = (0..points.len()).flat_map(|a| (0..a).map(move |b| (points[a], points[b])));
        pairs
            .map(|(a, b)| (a.x - b.x).hypot(a.y - b.y))
            .fold(f64::MAX, f64::min)
    }

    #[test]
    fn nodes_and_groups_never_overlap() {
        for agencies in [
            vec![4],
            vec![3, 0, 1, 1],
            vec![7; 9],
            vec![10; 30],
            vec![300],
            vec![3; 100],
        ] {
            let ring = Ring::new(&agencies);
            assert_eq!(ring.nodes.len(), agencies.iter().sum::<usize>());
            assert!(
                ring.node_radius > 4.0 && least_distance(&ring.nodes) > 2.0 * ring.node_radius,
                "{agencies:?}"
            );
            for groups in [2, 3, 7, 40] {
                let (places, radius) = hubs(&vec![ring.nodes.clone(); groups]);
                assert!(least_distance(&places) > 2.0 * radius, "{groups}");
            }
        }
    }
}
