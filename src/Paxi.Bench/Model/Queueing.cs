namespace Paxi.Bench.Model;

/// <summary>
/// The mean queueing delay W_q at a single server, for arrival rate λ, service time t_s and utilization ρ = λ t_s. It
/// is infinite if ρ ≥ 1, and 0 without arrivals.
/// </summary>
/// <remarks>Rates are in requests per second, and times in milliseconds.</remarks>
internal static class Queueing
{
    /// <summary>Poisson arrivals and exponential service times: ρ² / (λ (1 − ρ)).</summary>
    public static double MM1(double rate, double serviceTime) => Wait(rate, serviceTime, 2);

    /// <summary>Poisson arrivals and a constant service time: ρ² / (2 λ (1 − ρ)).</summary>
    public static double MD1(double rate, double serviceTime) => Wait(rate, serviceTime, 1);

    /// <summary>
    /// The standard error of the mean of <paramref name="count"/> consecutive delays in <see cref="MD1"/>: t_s √(ρ / 2
    /// n) / (1 − ρ)². Delays are correlated, so it grows with the load much faster than the delay does.
    /// </summary>
    /// <remarks>
    /// This uses the asymptotic variance of the mean in heavy traffic (Whitt, Management Science 1989), which is 1 / (2
    /// (1 − ρ)⁴) for a constant service time. The factor ρ corrects it for low load.
    /// </remarks>
    /// <param name="count">n, which must be large enough for the queue to fill and empty many times.</param>
    public static double MD1Error(double rate, double serviceTime, long count)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(rate);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(serviceTime);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        var utilization = rate / 1000 * serviceTime;
        return utilization >= 1 ? double.PositiveInfinity : serviceTime * Math.Sqrt(utilization / (2 * count)) / Square(1 - utilization);
    }

    /// <summary>Poisson arrivals, general service (Pollaczek-Khinchine): (λ² σ² + ρ²) / (2 λ (1 − ρ)).</summary>
    /// <param name="deviation">σ, the standard deviation of the service time in milliseconds.</param>
    public static double MG1(double rate, double serviceTime, double deviation)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(deviation);
        return Wait(rate, serviceTime, 1 + Square(deviation / serviceTime));
    }

    /// <summary>Marchal's approximation for G/G/1: ρ² (1 + Cs) (Ca + ρ² Cs) / (2 λ (1 − ρ) (1 + ρ² Cs)).</summary>
    /// <param name="arrivals">
    /// Ca, the squared coefficient of variation of the interarrival times: 1 if Poisson, and 0 if periodic.
    /// </param>
    /// <param name="service">Cs, the squared coefficient of variation of the service time.</param>
    public static double GG1(double rate, double serviceTime, double arrivals, double service)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(arrivals);
        ArgumentOutOfRangeException.ThrowIfNegative(service);
        var square = Square(rate / 1000 * serviceTime);
        return Wait(rate, serviceTime, (1 + service) * (arrivals + (square * service)) / (1 + (square * service)));
    }

    /// <summary>A multiple of the M/D/1 delay, written as ρ t_s / (2 (1 − ρ)) so that λ may be 0.</summary>
    private static double Wait(double rate, double serviceTime, double factor)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(rate);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(serviceTime);
        var utilization = rate / 1000 * serviceTime;
        return utilization >= 1 ? double.PositiveInfinity : factor * utilization * serviceTime / (2 * (1 - utilization));
    }

    private static double Square(double value) => value * value;
}
