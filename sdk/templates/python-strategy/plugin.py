"""The strategy `biggest-rack-first`."""

from quorate import Args, Failure, Group, StrategyNode, View, argument, strategy


@strategy(
    name="biggest-rack-first",
    version="0.1.0",
    summary="One rack at a time, largest rack first",
    arguments=[
        argument(
            "at-most", "integer", "Maximum nodes per rack that are unavailable at once", default="1"
        )
    ],
)
def propose(view: View, args: Args) -> list[Group]:
    at_most = args.integer("at-most") or 0
    if at_most < 1:
        raise Failure("usage", "--at-most must be at least 1")

    racks: dict[tuple[str, str], list[StrategyNode]] = {}
    for node in view.nodes:
        racks.setdefault((node.data_center, node.rack), []).append(node)

    def place(rack: tuple[str, str]) -> tuple[bool, int, tuple[str, str]]:
        waiting = sum(node.is_waiting for node in racks[rack])
        # The topology can change during a job: finish the current rack first.
        return waiting == len(racks[rack]), -waiting, rack

    groups = (
        [node.id for node in racks[rack] if node.is_waiting] for rack in sorted(racks, key=place)
    )
    return [Group(nodes, max_out=at_most) for nodes in groups if nodes]
