using Akka.Actor;
using Akka.Event;
using Akka.Hosting.Logging;
using Microsoft.Extensions.Logging;
using Paxi.Actors.Clients;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace Paxi.Actors.Hosting;

/// <summary>
/// An Akka logger that writes to the host's <see cref="ILogger"/>. Add it with <c>AddLogger&lt;PaxiLogger&gt;()</c>
/// instead of <c>AddLoggerFactory()</c>. The category of a message from Paxi or Akka.Remote is the name of its class,
/// and failures to connect to the same address are logged once a minute for each type of cause. All other messages
/// are logged unchanged.
/// </summary>
public sealed class PaxiLogger : LoggerFactoryLogger
{
    private readonly ILoggerFactory _loggers =
        Context.System.Settings.Setup.Get<LoggerFactorySetup>().Value.LoggerFactory;

    private readonly OutageFilter _outages = new(TimeProvider.System, TimeSpan.FromMinutes(1));

    /// <inheritdoc/>
    protected override void Log(LogEvent log, ActorPath path)
    {
        if (FindCategory(log) is not { } category)
        {
            base.Log(log, path);
            return;
        }

        var (logger, level) = (_loggers.CreateLogger(category), LevelOf(log));
        if (logger.IsEnabled(level) && log.Message?.ToString() is { } text
            && !_outages.IsRepeated(text, OutageFilter.FindCause(text, log.Cause)))
        {
            logger.Log(level, default, text, log.Cause, static (message, _) => message);
        }
    }

    /// <summary>A logger that was created from a name has no class. Akka appends its address to that name.</summary>
    private static string? FindCategory(LogEvent log)
    {
        var name = log.LogClass == typeof(DummyClassForStringSources)
            ? log.LogSource.Split(' ', '(')[0]
            : $"{log.LogClass?.Namespace}.{log.LogClass?.Name}";
        return name.Split('.') switch
        {
            ["remoting"] => "Akka.Remote",
            ["Paxi", ..] or ["Akka", "Remote", ..] => name,
            _ => null,
        };
    }

    private static LogLevel LevelOf(LogEvent log) => log switch
    {
        Error => LogLevel.Error,
        Warning => LogLevel.Warning,

        // This class reports the removal of its buffers after every failed connection attempt.
        Info { LogClass.Name: not "ReliableDeliverySupervisor" } => LogLevel.Information,
        _ => LogLevel.Debug,
    };
}
