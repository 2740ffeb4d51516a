using System.Collections.Immutable;
using Akka.Actor;
using Akka.Dispatch.SysMsg;
using Akka.Event;
using Akka.TestKit;
using Akka.TestKit.TestEvent;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;

namespace Paxi.TestKit.VirtualTime;

/// <summary>
/// Applies a system's event filters. Akka does that in a logger actor, which would see an expected error only after it
/// has failed the test.
/// </summary>
internal sealed class EventFilters
{
    private ImmutableList<IEventFilter> _filters = [];

    public static void Install(ActorSystem system)
    {
        var filters = new EventFilters();
        var host = SimulatedSystem.Of(system);
        host.IsFiltered = filters.Apply;
        var port = new ReplyPort(host, filters.Receive);
        foreach (var channel in new[] { typeof(Mute), typeof(Unmute), typeof(LogEvent), typeof(DeadLetter) })
        {
            system.EventStream.Subscribe(port, channel);
        }
    }

    private bool Apply(LogEvent logged) => _filters.Exists(filter => filter.Apply(logged));

    private void Receive(object message)
    {
        switch (message)
        {
            case Mute mute:
                ImmutableInterlocked.Update(ref _filters, filters => filters.AddRange(mute.Filters));
                break;
            case Unmute unmute:
                ImmutableInterlocked.Update(ref _filters, filters => filters.RemoveRange(unmute.Filters));
                break;
            case Error:
                // The world asks about errors through IsFiltered, and a filter must count each one once.
                break;
            case LogEvent logged:
                Apply(logged);
                break;
            case DeadLetter { Message: not Terminate } dead when !_filters.IsEmpty:
                Apply(new Warning(dead.Recipient.Path.ToString(), dead.Recipient.GetType(), dead));
                break;
        }
    }
}
