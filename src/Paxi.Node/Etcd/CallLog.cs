using Microsoft.Extensions.Logging;

namespace Paxi.Node.Etcd;

/// <summary>The node's log without the traces that any caller can cause, by going away or by sending what is no message.</summary>
internal sealed class CallLog(ILoggerProvider node) : ILoggerProvider, ILogger
{
    private readonly ILogger _log = node.CreateLogger("etcd");

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => _log.IsEnabled(logLevel);

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (exception is not (IOException or InvalidDataException or OperationCanceledException))
        {
            _log.Log(logLevel, eventId, state, exception, formatter);
        }
    }

    public void Dispose()
    {
    }
}
