using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>Injects the faults that cut links or make them lose messages.</summary>
internal sealed partial class FaultInjector
{
    private void CountAndCutLinks(
        FaultEvent fault, ImmutableArray<ReplicaId> side, ImmutableArray<ReplicaId> others, CutDirection direction)
    {
        if (!side.IsEmpty && !others.IsEmpty)
        {
            Count(fault);
            CutLinks(fault.For, side, others, direction);
        }
    }

    internal void CutLinks(
        TimeSpan span, ImmutableArray<ReplicaId> side, ImmutableArray<ReplicaId> others, CutDirection direction)
    {
        var links = new List<SimulatedLink>();
        foreach (var from in side)
        {
            foreach (var to in others)
            {
                if (direction != CutDirection.In)
                {
                    links.Add(_cluster.Network.Link(from, to));
                }

                if (direction != CutDirection.Out)
                {
                    links.Add(_cluster.Network.Link(to, from));
                }
            }
        }

        foreach (var link in links)
        {
            FaultsOf(link).Cuts++;
            link.IsCut = true;
        }

        After(span, () =>
        {
            foreach (var link in links)
            {
                link.IsCut = --FaultsOf(link).Cuts > 0;
            }
        });
    }

    private void MakeLinksLossy(FlakyEvent fault, ReplicaId replica)
    {
        Count(fault);
        foreach (var other in _cluster.Started.Where(other => other != replica))
        {
            foreach (var link in new[] { _cluster.Network.Link(replica, other), _cluster.Network.Link(other, replica) })
            {
                Lose(link, fault.Loss, fault.For);
            }
        }
    }

    private void Lose(SimulatedLink link, double loss, TimeSpan span)
    {
        Lose(link, loss, true);
        After(span, () => Lose(link, loss, false));
    }

    /// <summary>Starts or ends a loss fault. If several overlap, the highest loss rate applies.</summary>
    internal void Lose(SimulatedLink link, double loss, bool begins)
    {
        var losses = FaultsOf(link).Losses;
        if (begins)
        {
            losses.Add(loss);
        }
        else
        {
            losses.Remove(loss);
        }

        if (!IsHealed)
        {
            link.Loss = losses.Count > 0 ? losses.Max() : null;
        }
    }

    private LinkFaults FaultsOf(SimulatedLink link)
    {
        if (!_linkFaults.TryGetValue(link, out var faults))
        {
            _linkFaults.Add(link, faults = new LinkFaults());
        }

        return faults;
    }

    private sealed class LinkFaults
    {
        public int Cuts { get; set; }

        public List<double> Losses { get; } = [];
    }
}
