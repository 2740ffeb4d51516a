using Akka.Actor;
using Akka.Configuration;
using Akka.Event;

namespace Paxi.Node.Hosting;

/// <summary>
/// Replaces the logger that Akka uses while an actor system starts and stops. That one writes to standard output on the
/// caller's thread, so it ignores the log format, and a blocked output keeps the actor system from stopping.
/// </summary>
internal sealed class FallbackLogger : MinimalLogger
{
    private const int MaxEarlyEvents = 64;

    private readonly Lock _lock = new();
    private readonly List<LogEvent> _early = [];
    private NodeLog? _log;

    public static Config Configuration { get; } = ConfigurationFactory.ParseString(
        $"akka.stdout-logger-class = \"{typeof(FallbackLogger).AssemblyQualifiedName}\"");

    /// <summary>Akka creates this logger without arguments, so it keeps the first events until this call.</summary>
    public static void Attach(ActorSystem system, NodeLog log)
    {
        var logger = (FallbackLogger)system.Settings.StdoutLogger;
        lock (logger._lock)
        {
            logger._log = log;
            logger._early.ForEach(log.Write);
            logger._early.Clear();
        }
    }

    protected override void Log(object message)
    {
        if (message is not LogEvent logged)
        {
            return;
        }

        lock (_lock)
        {
            if (_log is not null)
            {
                _log.Write(logged);
            }
            else if (_early.Count < MaxEarlyEvents)
            {
                _early.Add(logged);
            }
        }
    }
}
