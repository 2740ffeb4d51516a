using System.Runtime.CompilerServices;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Transcripts;
using Paxi.TestKit.World;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Records a cluster's events in a <see cref="FilmReel"/>, for the animated replay of a run. It only observes: it sends
/// no messages, uses no randomness and sets no timers.
/// </summary>
internal sealed partial class FilmRecorder : Check
{
    private readonly SimulatedCluster _cluster;
    private readonly FilmReel _reel;
    private readonly Subjects _subjects = new();
    private readonly Dictionary<string, int> _lanes = [];
    private readonly ConditionalWeakTable<NetworkDelivery, FilmStep[]> _underWay = [];

    /// <summary>The time of the first unrecorded link change. All cuts of a partition become one step.</summary>
    private long? _cutAt;
    private bool _isViolated;

    /// <param name="cluster">A cluster that has not been started.</param>
    /// <param name="reel">An empty reel, which receives the steps.</param>
    public FilmRecorder(SimulatedCluster cluster, FilmReel reel)
    {
        (_cluster, _reel) = (cluster, reel);
        foreach (var (lane, node) in cluster.Nodes.Index())
        {
            _lanes[node.Name] = _lanes[$"replica-{node.Id.Zone}-{node.Id.Node}"] = lane;
        }

        reel.Lanes = [.. cluster.Nodes.Select(static node => node.Name), "clients"];
        cluster.Checks.Add(this);
        cluster.World.Recorded = Record;
        cluster.Network.Moved += Move;
        cluster.Network.CutChanged = () => _cutAt ??= Now;
    }

    public override string Name => "film";

    public override string Source => "docs/guides/simulation.md";

    private long Now => _cluster.World.NowTicks;

    private int Clients => _cluster.Nodes.Length;

    public static IEnumerable<object> MessagesOf(NetworkDelivery delivery) =>
        delivery.Message is Envelope envelope ? envelope.Messages : new[] { delivery.Message };

    public void Fault(FaultEvent fault) =>
        Add(new FilmStep(StepKind.Fault) { Name = fault.Kind, Text = fault.ToString() });

    /// <summary>A command of a transcript, with the prose before it.</summary>
    public void Command(string command, string prose) =>
        Add(new FilmStep(StepKind.Command) { Name = Subjects.Shorten(command), Text = Subjects.Shorten(prose, 4_000) });

    /// <summary>Completes the recording when the run is over.</summary>
    public void End()
    {
        CatchUp(-1);
        _reel.ViolatedSlot = _cluster.Checks.ViolatedSlot;
    }

    private void Add(FilmStep step)
    {
        CatchUp(-1);
        _reel.Add(step, Now);
    }

    /// <summary>Records what no callback reports: which links are cut now, and whether a check has failed.</summary>
    private void CatchUp(int lane)
    {
        NoteCuts();
        if (!_isViolated && _cluster.Checks.Violation is { } violation)
        {
            _isViolated = true;
            var text = Subjects.Shorten($"{violation.Message} ({violation.Source})", 4_000);
            _reel.Add(new FilmStep(StepKind.Violation, lane) { Name = violation.Check, Text = text }, Now);
        }
    }

    private void NoteCuts()
    {
        if (_cutAt is not { } ticks)
        {
            return;
        }

        _cutAt = null;
        var groups = _cluster.Network.Links.Where(static link => link.IsCut)
            .GroupBy(static link => link.From.Name, static link => link.To.Name)
            .GroupBy(static from => string.Join(' ', from.Order(StringComparer.Ordinal)), static from => from.Key)
            .Select(static same => $"{string.Join(' ', same.Order(StringComparer.Ordinal))} -/-> {same.Key}");
        _reel.Add(new FilmStep(StepKind.Cut) { Text = string.Join("; ", groups) }, ticks);
    }

    private void Record(string kind, string endpoint)
    {
        if (kind == "heal")
        {
            Add(new FilmStep(StepKind.Fault) { Name = "healed", Text = "everything heals" });
            return;
        }

        (StepKind Kind, string Name, string Text)? what = kind switch
        {
            "create" => (StepKind.Up, "", "starts"),
            "resume" => (StepKind.Up, "", "goes on"),
            "kill" => (StepKind.Down, "down", "crashes"),
            "pause" => (StepKind.Pause, "paused", "is paused"),
            "suspend" => (StepKind.Pause, "suspended", "is suspended"),
            "clock" => (StepKind.Fault, "clock", "has its clock disturbed"),
            "wipe-disk" => (StepKind.Fault, "disk lost", "loses its disk"),
            "fail-write" => (StepKind.Fault, "write fails", "cannot write to its disk"),
            _ => null,
        };
        if (what is { } step && _lanes.TryGetValue(endpoint, out var lane))
        {
            Add(new FilmStep(step.Kind, lane) { Name = step.Name, Text = step.Text });
        }
    }

    private void Move(string what, NetworkDelivery delivery)
    {
        if (what == "send")
        {
            Send(delivery);
        }
        else if (_underWay.TryGetValue(delivery, out var sent))
        {
            var (kind, why) = what switch
            {
                "deliver" => (StepKind.Arrive, ""),
                "cut" => (StepKind.Lose, "the link is cut"),
                "unreachable" => (StepKind.Lose, "the receiver is down"),
                _ => (StepKind.Lose, "the link drops it"),
            };
            foreach (var step in sent)
            {
                Add(new FilmStep(kind, step.To) { Sent = step.Number, Text = why });
            }
        }
    }

    private void Send(NetworkDelivery delivery)
    {
        var link = delivery.Link;
        var (from, to) =
            (_lanes.GetValueOrDefault(link.From.Name, Clients), _lanes.GetValueOrDefault(link.To.Name, Clients));
        FilmStep[] steps =
        [
            .. MessagesOf(delivery).Select(message => new FilmStep(StepKind.Send, from)
            {
                To = to,
                Name = MessageText.NameOf(message),
                Text = link.Name,
                Subject = _subjects.Of(message, link.From.Index, link.To.Index),
            }),
        ];
        Array.ForEach(steps, Add);
        _underWay.Add(delivery, steps);
    }
}
